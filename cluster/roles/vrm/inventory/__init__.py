"""Records of the VRM about clusters, hosts and VMs, and about the work under way on them.

All capabilities read and change the same hosts and VMs, so these records lie below them. Start with
``records`` and ``inventory``. Two modules let capabilities cooperate without importing each other:
``holds`` reserves a VM for one task, and ``hooks`` lets one capability add to the procedure of
another.
"""
