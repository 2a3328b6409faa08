"""NUMA nodes of hosts: placement of VMs on them, and the cost of memory on other nodes."""
