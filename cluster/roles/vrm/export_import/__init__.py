"""Export and import of VMs between datacenters.

The VRM opens no files, so the content of a VM travels piece by piece over the call of a client. An
export is of one instant, and an import creates a complete VM or none. Start with ``exports`` and
``imports``. The file that the client writes is defined in ``cluster.files.vm_export``.
"""
