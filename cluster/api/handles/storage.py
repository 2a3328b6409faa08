"""Datastores, volumes and arrays."""

from __future__ import annotations

from cluster.api.handles.handle import Driven


class WithStorage(Driven):
    """Part of ``Datacenter``."""
