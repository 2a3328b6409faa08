"""Durable part of the catalog of datastores: changed layouts, and closed datastores."""

from __future__ import annotations

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.layouts import with_layout
from cluster.rpc.v1.datastores_pb2 import ArrayLayout
from fusion.storage.catalog import Catalog


class DatastoreLog:
    """Changes the ``catalog`` in step with the store."""

    def __init__(self, store: VrmStore, catalog: Catalog) -> None:
        self._store = store
        self.catalog = catalog
        for (layout,) in store.read("SELECT layout FROM array_layouts"):
            self._take(ArrayLayout.FromString(layout))
        catalog.closed.update(store.read("SELECT name, reason FROM closed_datastores"))

    def put(self, layout: ArrayLayout) -> None:
        """Store the layout that an array has confirmed."""
        row = layout.array, layout.SerializeToString()
        with self._store.transaction():
            self._store.write("REPLACE INTO array_layouts VALUES (?, ?)", row)
            self._take(layout)
            for name in [name for name in self.catalog.closed if name not in self.catalog.array_of]:
                self.reopen(name)  # a later datastore of that name is another one

    def close(self, datastore: str, reason: str) -> None:
        """Have a datastore admit no new volumes; ``reason`` is a clause that follows "as"."""
        self._store.write("REPLACE INTO closed_datastores VALUES (?, ?)", (datastore, reason))
        self.catalog.closed[datastore] = reason

    def reopen(self, datastore: str) -> None:
        """Have a datastore admit new volumes."""
        self._store.write("DELETE FROM closed_datastores WHERE name = ?", (datastore,))
        self.catalog.closed.pop(datastore, None)

    def _take(self, layout: ArrayLayout) -> None:
        self.catalog.replace(with_layout(self.catalog.arrays[layout.array], layout))
