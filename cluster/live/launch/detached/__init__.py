"""Datacenters with a standby on a Ray cluster, which outlive the machine of their launch.

The launcher hands over to a *supervisor* on Ray's head node. A *relay* on each machine keeps the
state of the run there, and forwards the ports of loopback to wherever their parties run.
"""
