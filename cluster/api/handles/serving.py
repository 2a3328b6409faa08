"""Time of a datacenter, and its interfaces at real ports."""

from __future__ import annotations

from cluster.api.handles.handle import Driven


class WithServing(Driven):
    """Part of ``Datacenter``."""
