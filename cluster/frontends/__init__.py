"""Interfaces for clients of other products: FusionCompute and libvirt.

Existing tools should work against the emulator without changes. A front end translates their
protocol into requests to the roles, and the replies back; placement and all other decisions stay
with the VRM. ``rest`` and ``libvirt`` can be read independently; ``accounts`` and ``http`` are
shared with the console. Processes and sockets belong to ``cluster.live``.
"""
