"""Real programs in emulated VMs, as far as they are data and decisions.

A datacenter file may give VMs programs of the user, which get what the hypervisor does to their VM.
This package has their specifications, the facts that hosts publish about guests, and the merging of
these facts. ``cluster.programs`` has the processes.
"""
