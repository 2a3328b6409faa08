"""New datastores for the volumes of a design's base, and for their data."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence

from cluster.files.datacenter.carried import CarriedData
from cluster.files.datacenter.designs.carrying import datastores_that_stay
from cluster.files.datacenter.designs.data import data_by_volume, data_without_volumes
from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.keys import REASONS, Part
from cluster.files.datacenter.designs.takes import Taker, assign
from cluster.files.datacenter.designs.trees import Placed, Tree, entries, placed
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES, Storage
from cluster.files.yaml_text import flow, size
from fusion.base.names import some_of
from fusion.spec import Datacenter

_LISTS = ("storage.arrays.datastores", "storage.pools", "storage.local")

_EXAMPLE = flow({"pools": [{"name": "tank", "like": "ceph", "hosts": "*", "disks": "8TiB"}]})

_NO_DATA = CarriedData({}, {})


def has_shared_datastore(flat: FlatFile, design: Tree, gone: Part) -> bool:
    """Return whether the design will have a datastore that several hosts use."""
    if _has_own_arrays(flat) and Part.ARRAYS not in gone:
        return True
    trees = [design] if Part.DISKS in gone else [design, flat.tree]
    has = {path: any(entries(tree, path) for tree in trees) for path in _LISTS}
    return not has.pop("storage.local") or any(has.values())


def move_volumes(
    flat: FlatFile, design: Tree, gone: Part, mistakes: Mistakes, dropped: DroppedList
) -> CarriedData:
    """Move volumes from the datastores that are ``gone`` to the new ones; return their data."""
    is_replaced, takers = Part.ARRAYS in gone, _new_datastores(design)
    if not is_replaced and _displaces_arrays(flat, design):
        gone |= Part.ARRAYS
        _drop_displaced(flat, takers, dropped)
    staying = datastores_that_stay(flat, gone)
    old = [name for name in flat.datastores if name not in staying]
    if not (old or takers):
        return flat.checked.content.data or _NO_DATA
    before = expand(flat.file, flat.checked.hosts, flat.checked.vms)
    on = [(entry, flat.datastores_of(entry)) for entry in flat.vms]
    shared = list(_shared_volumes(flat))
    needed = {*data_without_volumes(before), *(name for _, name in shared)}
    needed.update(name for _, names in on for name in names)
    if not takers:
        takers = [Taker({"name": Storage.arrays[0].datastores[0].name}, "storage")]
        homeless = [name for name in old if name in needed]
        if homeless and not is_replaced:
            mistakes.add("replaces", _why_homeless(flat, homeless))
        elif homeless and not _has_only_default_array(flat):
            mistakes.add("replaces", _why_without_storage(homeless))
    new_of = assign("datastore", old, takers, needed, mistakes)
    has_choice = len({*staying, *(taker.name for taker in takers)}) > 1
    for entry, names in on:
        if has_choice or entry.values.get("volumes"):
            entry.put_volumes([new_of.get(name, name) for name in names])
    for volume, name in shared:
        volume["datastore"] = new_of.get(name, name)
    # A datastore that is only written again, with its data, gets that data once.
    restated = [each.name for each in takers if "used" in each.entry and not is_replaced]
    moved = {name: new for name, new in new_of.items() if name not in restated}
    return _data(flat, before, old, moved)


def _data(
    flat: FlatFile, before: Datacenter, old: Collection[str], moved: Mapping[str, str]
) -> CarriedData:
    """Return the data of the ``moved`` datastores, which are among the ``old`` ones of ``before``.

    If the base is a design, the data that it has carried to other datastores is still to be added.
    """
    earlier = flat.checked.content.data or _NO_DATA
    of_datastores = Counter({it: n for it, n in earlier.of_datastores.items() if it not in old})
    for name, size_bytes in data_without_volumes(before).items():
        if name in moved:
            of_datastores[moved[name]] += size_bytes
    leaving = data_by_volume(before, old)
    of_volumes = {key: it for key, it in earlier.of_volumes.items() if key not in leaving}
    of_volumes |= data_by_volume(before, moved)
    retired = set(flat.checked.vms.names).difference(*(entry.names for entry in flat.vms))
    remaining = {key: it for key, it in of_volumes.items() if key[0] not in retired}
    return CarriedData(remaining, of_datastores)


def _new_datastores(design: Tree) -> list[Taker]:
    written = (entry for path in _LISTS for entry in entries(design, path))
    return [Taker(it, it.place) for it in written if isinstance(it, Placed) and "name" in it]


def _has_own_arrays(flat: FlatFile) -> bool:
    return bool(entries(flat.checked.content.tree, "storage.arrays"))


def _has_only_default_array(flat: FlatFile) -> bool:
    return bool(flat.file.storage.arrays) and not _has_own_arrays(flat)


def _displaces_arrays(flat: FlatFile, design: Tree) -> bool:
    """Return whether the arrays of the base go although ``design`` doesn't replace its storage.

    A list of arrays takes the place of the one before it, and any datastore that of the default.
    """
    displaces_default = _has_only_default_array(flat) and _new_datastores(design)
    return bool(entries(design, "storage.arrays") or displaces_default)


def _drop_displaced(flat: FlatFile, takers: Sequence[Taker], dropped: DroppedList) -> None:
    flat.tree.get("storage", {}).pop("arrays", None)
    names = (store.name for array in flat.file.storage.arrays for store in array.datastores)
    if vanished := [name for name in names if all(name != taker.name for taker in takers)]:
        dropped.add("storage.arrays.datastores", vanished, REASONS[Part.ARRAYS])


def _shared_volumes(flat: FlatFile) -> Iterator[tuple[Tree, str]]:
    """Yield the volume of each guest cluster, with its datastore."""
    for cluster in entries(flat.tree, "guest_clusters"):
        volume = cluster.setdefault("volume", {"size": size(DEFAULT_VOLUME_BYTES)})
        yield volume, str(volume.get("datastore") or flat.datastores[0])


def _why_without_storage(homeless: Sequence[str]) -> str:
    return (
        f"there is no new datastore for the volumes on {some_of(homeless)}; add one, such as "
        f"storage: {_EXAMPLE}, or remove storage from replaces to keep the old arrays"
    )


def _why_homeless(flat: FlatFile, homeless: Sequence[str]) -> str:
    sentence = (
        f"there is no new datastore for the volumes on {some_of(homeless)}, which are on the old "
        f"hosts' disks; add one, such as storage: {_EXAMPLE}"
    )
    arrays = placed(entries(flat.tree, "storage.arrays"))
    if not arrays:
        return sentence
    datastores = [store for array in arrays for store in array["datastores"]]
    for store in datastores:
        store.pop("used", None)  # it carries over
    datastores[0]["takes"] = list(homeless)
    return f"{sentence}, or move them to an array with storage: {flow({'arrays': arrays})}"
