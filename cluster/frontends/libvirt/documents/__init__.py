"""XML documents that clients read and write.

libvirt describes VMs, hosts, storage and networks in XML, and clients expect to get back elements
that the emulator has no use for. These modules write and parse that XML. Start with ``domain`` for
the XML of a VM; ``definitions`` reads that of a client, and ``present_values`` keeps it up to date.
"""
