"""Snapshots of running VMs: short pauses in which arrays freeze the volumes.

A snapshot is consistent only if all volumes and the memory are of one instant, and only the host
can pause the guest for that. Start with ``taking``, the procedure for one VM; ``holding`` pauses
several guests together. Records and restores belong to ``cluster.roles.vrm.snapshots``.
"""
