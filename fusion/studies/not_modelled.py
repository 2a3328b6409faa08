"""Phrases for the aspects of a design that neither studies nor surveys calculate."""

SINGLE_DISKS = "single-disk failures"
STORAGE_TRAFFIC = "storage traffic and its bandwidth needs"
TIME_OF_MOVE = "how long the move takes"

#: Assumption of each study with storage on the disks of hosts.
OF_STORAGE = f"not modelled: {SINGLE_DISKS}; {STORAGE_TRAFFIC}"
