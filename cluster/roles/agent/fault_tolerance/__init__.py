"""Fault-tolerant pairs on the hosts of a process: primaries, standbys, and their heartbeats.

A standby can continue a guest only if it has the state behind every answer that clients got. The
primary therefore streams checkpoints, and delays the guest's output until they are acknowledged.
Start with ``pairs``, then read ``primary`` and ``standby``. Their decisions come from
``fusion.availability.fault_tolerance``.
"""
