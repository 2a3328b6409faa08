"""The failures that a datacenter can have, and their expected harm, without a simulation.

A simulation of every pair of failures would take days. These modules read the placement of VMs, so
that the survey can leave out equal and harmless failures. Start with ``failures`` and ``impact``.
"""
