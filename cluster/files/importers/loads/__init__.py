"""Measured loads of VMs in the exports of monitoring programs, for an imported inventory."""
