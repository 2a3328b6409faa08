"""NUMA nodes of hosts: placement of VMs on them, and the cost of memory on other nodes.

On a host with several nodes, a VM runs slower when its vCPUs are far from its memory. This package
chooses nodes within one host and computes that delay; the host itself is chosen in
``fusion.policy``. Start with ``placement``, then read ``stalls`` for the cost and ``balance`` for
later corrections.
"""
