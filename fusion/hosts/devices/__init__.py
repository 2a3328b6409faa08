"""Devices of VMs, and the work of the management domain (Dom0) for them."""
