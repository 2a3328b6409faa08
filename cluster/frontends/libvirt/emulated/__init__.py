"""Hosts of the emulator, as clients of libvirt see them."""
