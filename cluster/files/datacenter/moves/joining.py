"""Addition of the entries that have moved to those of the new datacenter."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.trees import Tree, entries, put
from cluster.files.datacenter.schema.values import listed
from fusion.base.free_names import free_names

_LISTS = ("vms", "guest_clusters", "services", "clients", "traffic", "security_groups")

#: For the lists whose names are unique: the keys that refer to them, and their default name.
_NAMED: Mapping[str, tuple[tuple[str, ...], str]] = {
    "services": (("services.needs.service", "services.wants.service"), ""),
    "traffic": (("services.needs.over", "services.wants.over"), "traffic"),
    "guest_clusters": (("clients.guest_cluster",), ""),
}


def join_trees(there: Tree, moved: Tree, vms: Iterable[str], dropped: DroppedList) -> None:
    """Add all of ``moved`` to ``there``, which has these ``vms``. Names that are taken change."""
    for key, (references, default) in _NAMED.items():
        taken = {str(each.get("name", default)) for each in entries(there, key)}
        taken.update(vms if key == "guest_clusters" else ())
        arriving = {str(each.get("name", default)): each for each in entries(moved, key)}
        for old, new in free_names(list(arriving), taken).items():
            if new != old:
                arriving[old]["name"] = new
                _rename(moved, references, old, new)
                dropped.add(
                    f"{key}.name",
                    [old],
                    f"the name is already in use there, so it was renamed to {new}",
                )
    _join_profiles(there, moved)
    for key in _LISTS:
        put(there, key, [*entries(there, key), *entries(moved, key)])
    if "networks" in moved:
        there["networks"] = moved["networks"]
    marks = there.get("unknown") or {}
    for key, names in moved.get("unknown", {}).items():
        marks[key] = [*dict.fromkeys([*listed(marks.get(key, [])), *listed(names)])]
    put(there, "unknown", marks)


def _join_profiles(there: Tree, moved: Tree) -> None:
    own, arriving = there.get("memory_profiles", {}), moved.get("memory_profiles", {})
    other = [name for name, profile in arriving.items() if own.get(name) != profile]
    for old, new in free_names(other, own).items():
        own[new] = arriving[old]
        _rename(moved, ["vms.memory_profile"], old, new)
    put(there, "memory_profiles", own)


def _rename(tree: Tree, references: Iterable[str], old: str, new: str) -> None:
    for path in references:
        above, _, key = path.rpartition(".")
        for entry in entries(tree, above):
            if entry.get(key) == old:
                entry[key] = new
