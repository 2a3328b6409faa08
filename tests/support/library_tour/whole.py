"""All tours, one after another."""

from __future__ import annotations

from cluster import Datacenter
from tests.support.library_tour import faults, storage, vms


def tour(dc: Datacenter) -> dict[str, list[object]]:
    return {
        "vms": vms.tour(dc),
        "storage": storage.tour(dc),
        "faults": faults.tour(dc),
    }
