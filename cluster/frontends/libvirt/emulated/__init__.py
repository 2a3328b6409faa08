"""Hosts of the emulator, as clients of libvirt see them.

libvirt expects a host to own its VMs, also the stopped ones, whereas here the VRM owns them. This
package bridges the difference: it reads running VMs from the host, and sends orders and questions
about all else to the VRM. Start with ``host``; ``domain_list`` decides which VMs a host lists.
"""
