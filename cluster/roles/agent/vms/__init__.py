"""VMs on the hosts of a process: their start, their leases, and the ledgers of their guests.

A host may run a VM only while it has a lease on every array of the VM's volumes. This package
enforces that on the host's side, and freezes a VM whose lease has ended, so that it cannot answer
beside its replacement. Start with ``vm_copy`` and ``leases``; ``guest_service`` answers the
clients.
"""
