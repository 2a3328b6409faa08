"""NUMA nodes of hosts, for messages.

Only a host has the present places of its VMs on its nodes, and the VRM requests them when an
operator asks. ``messages`` converts that part of the model into the reply. No decision is made
here: nodes are chosen in ``fusion.hosts.numa``.
"""
