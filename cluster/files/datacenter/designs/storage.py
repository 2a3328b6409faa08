"""New datastores for the volumes of a design's base, and for their data."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from cluster.files.datacenter.carried import CarriedData
from cluster.files.datacenter.checks.fault_checks import check_faults
from cluster.files.datacenter.designs.carrying import datastores_that_stay
from cluster.files.datacenter.designs.data import data_by_volume, data_without_volumes
from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.keys import Part
from cluster.files.datacenter.designs.takes import Taker, assign
from cluster.files.datacenter.designs.trees import Placed, Tree, entries, put
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.examples import EXAMPLES
from cluster.files.datacenter.schema.fault_schema import Faults
from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES, Storage
from cluster.files.datacenter.schema.values import listed
from cluster.files.yaml_text import size
from fusion.base.names import some_of

_LISTS = ("storage.arrays.datastores", "storage.pools", "storage.local")


def new_datastores(design: Tree) -> list[Taker]:
    """Return the entries of the datastores that ``design`` adds."""
    written = (entry for path in _LISTS for entry in entries(design, path))
    return [Taker(it, it.place) for it in written if isinstance(it, Placed) and "name" in it]


def replaces_arrays(flat: FlatFile, design: Tree) -> bool:
    """Return whether the arrays of the base go although ``design`` doesn't replace its storage.

    A list of arrays takes the place of the one before it, and any datastore that of the default.
    """
    has_default_array = bool(flat.file.storage.arrays) and not entries(flat.tree, "storage.arrays")
    return bool(entries(design, "storage.arrays") or (has_default_array and new_datastores(design)))


def move_volumes(
    flat: FlatFile, design: Tree, gone: Part, mistakes: Mistakes, *, is_replaced: bool
) -> CarriedData:
    """Move volumes from the datastores that are ``gone`` to the new ones; return their data.

    The storage ``is_replaced`` if the design says so, and not only its hosts.
    """
    checked, staying = flat.checked, datastores_that_stay(flat, gone)
    old = [name for name in flat.datastores if name not in staying]
    pending = checked.content.data or CarriedData({}, {})
    takers = new_datastores(design)
    if not (old or takers):
        return pending
    before = expand(checked.file, checked.hosts, checked.vms)
    unowned = data_without_volumes(before)
    on = [(entry, flat.datastores_of(entry)) for entry in flat.vms]
    shared = list(_shared_volumes(flat))
    needed = {*unowned, *(name for _, names in on for name in names), *(it for _, it in shared)}
    if not takers:
        takers = [Taker({"name": Storage.arrays[0].datastores[0].name}, "storage")]
        if not is_replaced and (homeless := [name for name in old if name in needed]):
            mistakes.add("replaces", _why_homeless(homeless, staying))
    new_of = assign("datastore", old, takers, needed, mistakes)
    has_choice = len({*staying, *(taker.name for taker in takers)}) > 1
    for entry, names in on:
        if not new_of.keys().isdisjoint(names) or "volumes" in entry.values or has_choice:
            entry.put_volumes([new_of.get(name, name) for name in names])
    for volume, name in shared:
        volume["datastore"] = new_of.get(name, name)
    # A datastore that is only written again, with its data, gets that data once.
    restated = [it.name for it in takers if "used" in it.entry and not is_replaced]
    moved = [name for name in old if name not in restated]
    of_datastores = Counter({it: n for it, n in pending.of_datastores.items() if it in staying})
    for name in moved:
        if unowned[name]:
            of_datastores[new_of[name]] += unowned[name]
    leaving = data_by_volume(before, old)
    of_volumes = {key: it for key, it in pending.of_volumes.items() if key not in leaving}
    of_volumes |= data_by_volume(before, moved)
    retired = set(checked.vms.names).difference(*(entry.names for entry in flat.vms))
    remaining = {key: it for key, it in of_volumes.items() if key[0] not in retired}
    return CarriedData(remaining, of_datastores)


def _shared_volumes(flat: FlatFile) -> Iterator[tuple[Tree, str]]:
    """Yield the volume of each guest cluster, with its datastore."""
    for cluster in entries(flat.tree, "guest_clusters"):
        volume = cluster.setdefault("volume", {"size": size(DEFAULT_VOLUME_BYTES)})
        yield volume, str(volume.get("datastore") or flat.datastores[0])


def _why_homeless(homeless: list[str], staying: list[str]) -> str:
    example = f"storage: {{pools: {EXAMPLES['storage.pools']}}}"
    other = "; to use an array instead, write it again with takes" if staying else ""
    return (
        f"the disks of the old hosts hold {some_of(homeless)}, and no new datastore takes their "
        f"volumes; add one, such as {example}{other}"
    )


def drop_idle_faults(flat: FlatFile, design: Tree, dropped: DroppedList) -> None:
    """Remove the kinds of faults, and the firewalls, that are about parts which no longer exist."""

    def at(path: str) -> list[Tree]:
        return [*entries(flat.tree, path), *entries(design, path)]

    has_disks = bool(at("storage.pools") or at("storage.local"))
    parts = {
        "arrays": bool(at("storage.arrays")) or not has_disks,
        "disks": has_disks,
        "standby_array": any(it.get("standby") for it in (*at("storage"), *at("storage.arrays"))),
        "standby_vrm": any(each.get("standby") for each in at("vrm")),
    }
    for key in ("faults", "failure_rates"):
        for faults in entries(flat.tree, key):
            for kind in list(faults):
                found = Mistakes()
                check_faults(Faults.read({kind: faults[kind]}), found, key=key, **parts)
                if found.sentences:
                    del faults[kind]
                    dropped.add(key, [kind], "the design has no part that fails in this way")
    storage = flat.file.storage
    parties = {each.name for each in (*storage.arrays, *storage.pools)}
    parties -= {str(each.get("name")) for each in (*at("storage.arrays"), *at("storage.pools"))}
    for firewall in entries(flat.tree, "networks.firewalls"):
        rules = entries(firewall, "rules")
        kept = [it for it in rules if parties.isdisjoint(listed(it.get("peers", [])))]
        if len(kept) < len(rules):
            firewall["rules"] = kept
            dropped.add("networks.firewalls.rules", sorted(parties), "the storage is replaced")
    put(flat.tree, "storage", flat.tree.get("storage"))
