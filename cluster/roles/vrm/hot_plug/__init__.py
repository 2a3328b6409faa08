"""Automatic scaling of VMs while they run."""
