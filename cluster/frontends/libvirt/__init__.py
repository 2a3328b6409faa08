"""libvirt's remote protocol, as each host of the emulator answers it.

Clients of libvirt, such as virsh, connect to a single host and not to the VRM. This package lets
them treat an emulated host as a hypervisor. Start with ``machines``, the interface between its two
halves: ``answers`` implements the procedures, and ``emulated`` supplies the data. The sockets are
in ``cluster.live.libvirt``.
"""
