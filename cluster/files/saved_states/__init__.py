"""Saved states of datacenters: a released format, which both worlds write and read.

A state is a folder with ``state.json`` (see ``manifest``), the resolved ``datacenter.json``, and an
SQLite file for each store. ``folder`` writes a state in one step, and checks it when it is read.
The content of stores is left to ``cluster.roles.resume``.
"""
