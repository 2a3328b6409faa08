"""The distributed switch."""

from __future__ import annotations

from cluster.api.handles.handle import Driven


class WithNetworks(Driven):
    """Part of ``Datacenter``."""
