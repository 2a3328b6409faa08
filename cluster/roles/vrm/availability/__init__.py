"""High availability: detection of lost hosts, fencing, and restarts of their VMs.

The VMs of a lost host have to run again soon, but never twice, although the host may only be cut
off. Start with ``failover``, the whole procedure from top to bottom. ``failure_detection`` and
``high_availability`` precede it, and ``fencing`` makes it safe. The decisions are pure functions in
``fusion.policy.availability``.
"""
