"""Registration of hosts with the VRM, and their heartbeats.

The VRM follows the states of hosts and VMs through these messages, and suspects a host when they
stop. One report covers all hosts of a process, with their VMs in packed columns, so that large
datacenters stay cheap. Start with ``reporter``; the receiving side is
``cluster.roles.vrm.agents.reports``.
"""
