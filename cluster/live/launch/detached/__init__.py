"""Datacenters with a standby on a Ray cluster, which outlive the machine of their launch.

A standby is of little use if the whole datacenter ends with the machine on which somebody launched
it. For such datacenters, the work of the launcher moves into the Ray cluster. Start with
``hand_over``, and then read ``supervisor`` and ``relay``.

The launcher hands over to a *supervisor* on Ray's head node. A *relay* on each machine keeps the
state of the run there, and forwards the ports of loopback to wherever their parties run.
"""
