"""Results of the procedures that clients call.

The protocol has many procedures, and clients depend on the exact form of each result. Each is a
method with the name of its procedure, and the methods are grouped in modules by topic. They get
their data through ``cluster.frontends.libvirt.machines``. Start with ``answers``, which combines
them for one client.
"""
