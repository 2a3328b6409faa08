"""Faults that are injected by hand."""

from __future__ import annotations

from cluster.api.handles.handle import Driven


class WithFaults(Driven):
    """Part of ``Datacenter``."""
