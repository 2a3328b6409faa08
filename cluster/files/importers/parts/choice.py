"""Clusters that the user has asked for."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.importers.inventory import Cluster, ImportedInventory
from cluster.files.importers.names import Names
from fusion.base.names import format_names
from fusion.errors import InvalidInput

_MOST_LISTED = 50


def chosen_clusters(inventory: ImportedInventory, wanted: Sequence[str]) -> set[Cluster]:
    """Return the clusters with the ``wanted`` names of the file or the export; all without any.

    Raises ``InvalidInput`` for other names.
    """
    names = Names("cluster").of_entries(inventory.clusters)
    in_file = {name: cluster for cluster, name in names.items()}
    chosen: set[Cluster] = set()
    for written in wanted or in_file:
        if written in in_file:  # these come first, since only they tell namesakes apart
            chosen.add(in_file[written])
            continue
        alike = {
            cluster
            for name, cluster in in_file.items()
            if written.casefold() in (name.casefold(), cluster.name.casefold())
        }
        if not alike:
            raise InvalidInput(
                f"--cluster: cluster {written!r} not found in {inventory.source}; available: "
                f"{format_names(list(in_file), _MOST_LISTED)}"
            )
        chosen |= alike
    return chosen
