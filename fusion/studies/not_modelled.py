"""Phrases for the aspects of a design that neither studies nor surveys calculate."""

SINGLE_DISKS = "failures of single disks"
STORAGE_TRAFFIC = "storage traffic and the network speed that it needs"
TIME_OF_MOVE = "the time that the move itself takes"

#: Assumption of each study with storage on the disks of hosts.
OF_STORAGE = f"not modelled: {SINGLE_DISKS}; {STORAGE_TRAFFIC}"
