"""The guest record of a launched datacenter.

Each process of hosts appends to a journal in the folder of the run on its machine, so that no fault
of the emulated network can hide an outage. ``writer`` runs in those processes, ``journal`` has the
format and the reading of one file, and ``folder`` joins those of a folder.
``cluster.live.network.guest_journals`` fetches them from other machines.
"""
