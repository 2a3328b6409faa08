"""Import of inventories that other programs export, as datacenter files.

Studies and surveys are most useful on a user's real hosts and VMs. Each reader converts the export
of one product to the common form in ``inventory``, and ``writer`` turns that into a datacenter
file, so a further product needs no writer of its own. Start with ``importing``.
"""
