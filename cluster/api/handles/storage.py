"""The storage of a datacenter."""

from __future__ import annotations

from cluster.api.handles.arrays import Arrays
from cluster.api.handles.datastores import Datastores
from cluster.api.handles.handle import Driven
from cluster.api.handles.templates import Templates
from cluster.api.handles.volumes import Volumes


class WithStorage(Driven):
    """Part of ``Datacenter``."""

    @property
    def arrays(self) -> Arrays:
        """Its storage arrays."""
        return Arrays(self._driver)

    @property
    def datastores(self) -> Datastores:
        """Its datastores."""
        return Datastores(self._driver)

    @property
    def volumes(self) -> Volumes:
        """Its volumes."""
        return Volumes(self._driver)

    @property
    def templates(self) -> Templates:
        """Its templates."""
        return Templates(self._driver)
