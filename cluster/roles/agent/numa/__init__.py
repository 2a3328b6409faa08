"""NUMA nodes of hosts, for messages."""
