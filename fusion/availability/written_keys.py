"""Keys that a datacenter file states, as ``Datacenter.written_keys`` has them."""

from __future__ import annotations

from collections.abc import Collection

from fusion.settings.services import USUAL_OBJECTIVE

OBJECTIVE_KEY = "services.objective"
RACK_KEY = "hosts.rack"
USED_KEY = "datastores.used"


def written_key(key: str, owner: str) -> str:
    """Return ``key`` with its owner: ``vms.db.boot``."""
    section, _, last = key.rpartition(".")
    return f"{section}.{owner}.{last}" if owner else key


def takeover_key(service: str, row: int) -> str:
    """Return the key of the takeover of a service's group, by its row among all of its groups."""
    return f"services.{service}.{row}.takeover"


def is_objective_chosen(service: str, objective: float, written_keys: Collection[str]) -> bool:
    """Return whether somebody has chosen the ``objective`` of ``service``."""
    return written_key(OBJECTIVE_KEY, service) in written_keys or objective != USUAL_OBJECTIVE
