"""Snapshots of VMs: records, orders, and requests to hosts and arrays."""
