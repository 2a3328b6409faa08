"""Snapshots of running VMs: short pauses in which arrays freeze the volumes."""
