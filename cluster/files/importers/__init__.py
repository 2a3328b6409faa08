"""Import of inventories that other programs export, as datacenter files."""
