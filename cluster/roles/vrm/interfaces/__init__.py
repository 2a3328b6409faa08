"""Interfaces through which the VRM's procedures call capabilities that they can't import.

Each file has one capability's abstract class, and a null object for datacenters without that
capability. ``Core`` has a field of the same name, which holds the null object until the capability
is built. ``docs/internals/architecture.md`` lists the callers.
"""
