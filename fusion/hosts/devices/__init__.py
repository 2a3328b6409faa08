"""Devices of VMs, and the work of the management domain (Dom0) for them.

Disks and network cards come in several kinds, and the kind affects the cost of a VM's I/O. The
kinds are defined once, in ``disks`` and ``cards``, for specifications and models alike. The traffic
itself is modelled elsewhere, in ``fusion.storage`` and ``fusion.networks``.
"""
