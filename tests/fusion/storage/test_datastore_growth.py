"""Changes of the layout of an array, and the catalog of datastores, as tables."""

from __future__ import annotations

import pytest

from fusion.errors import DatastoreFull, InvalidInput, NotFound, Refused
from fusion.spec import GIB, ArraySpec, DatastoreSpec, DeviceSpec
from fusion.storage.catalog import Catalog
from fusion.storage.datastores import Datastore
from fusion.storage.growth import ChangeKind, LayoutChange, capacity_at, changed, users_of

CREATE, EXPAND, DELETE = ChangeKind
ARRAY = ArraySpec(
    "san-1",
    (DatastoreSpec("gold", 2 * GIB, ("lun-1",)), DatastoreSpec("plain", GIB)),
    devices=tuple(DeviceSpec(f"lun-{k}", 2 * k * GIB) for k in (1, 2, 3)),
)


def sizes(array: ArraySpec) -> dict[str, int]:
    found = {each.name: each.capacity_bytes // GIB for each in array.datastores}
    return found | {each.name: each.size_bytes // GIB for each in array.devices}


@pytest.mark.parametrize(
    ("changes", "differences"),
    [
        ([(EXPAND, "gold", ("lun-2", "lun-3"))], {"gold": 12}),
        ([(EXPAND, "gold", (), 3 * GIB)], {"gold": 3, "lun-1": 3}),
        ([(EXPAND, "gold", ("lun-2",)), (EXPAND, "gold", (), 7 * GIB)], {"gold": 7, "lun-2": 5}),
        ([(EXPAND, "plain", (), 9 * GIB)], {"plain": 9}),
        ([(EXPAND, "plain", ("lun-3",))], {"plain": 7}),
        ([(CREATE, "new", (), 5 * GIB)], {"new": 5}),
        ([(DELETE, "gold"), (CREATE, "gold", ("lun-3", "lun-1"))], {"gold": 8}),
    ],
)
def test_sizes_after_changes(changes, differences):
    array = ARRAY
    for change in changes:
        array = changed(array, LayoutChange(*change))
    assert sizes(array) == sizes(ARRAY) | differences


@pytest.mark.parametrize(
    ("change", "error", "words"),
    [
        ((EXPAND, "gold", (), GIB), Refused, "only grow"),
        ((EXPAND, "gold", (), 2 * GIB), Refused, "only grow"),
        ((EXPAND, "gold", (), 2**64 - 1), InvalidInput, "too large"),
        ((EXPAND, "gold"), InvalidInput, "either devices or a size"),
        ((EXPAND, "gold", ("lun-2",), 9 * GIB), InvalidInput, "either devices or a size"),
        ((EXPAND, "plain", ("lun-1",)), Refused, "belongs to datastore gold; free devices: lun-2"),
        ((EXPAND, "gold", ("lun-9",)), InvalidInput, "on one array"),
        ((EXPAND, "gold", ("lun-2", "lun-2")), InvalidInput, "twice"),
        ((CREATE, "gold", ("lun-2",)), Refused, "already"),
        ((CREATE, "new", (), 5), InvalidInput, "too small"),
        ((DELETE, "none"), NotFound, "datastore 'none' not found"),
    ],
)
def test_refusals(change, error, words):
    with pytest.raises(error, match=words):
        changed(ARRAY, LayoutChange(*change))


def test_a_deleted_datastore_frees_its_devices():
    assert users_of(ARRAY) == {"lun-1": "gold"}
    assert users_of(changed(ARRAY, LayoutChange(DELETE, "gold"))) == {}


def test_earlier_capacities_are_known():
    array = changed(ARRAY, LayoutChange(EXPAND, "gold", ("lun-2",), at_s=10.0))
    gold, _ = changed(array, LayoutChange(EXPAND, "gold", ("lun-3",), at_s=20.0)).datastores
    assert [capacity_at(gold, at_s) // GIB for at_s in (5.0, 15.0, 25.0)] == [2, 6, 12]


def test_a_datastore_is_full_until_the_refused_write_fits():
    datastore = Datastore(DatastoreSpec("gold", 100))
    datastore.take(90)
    with pytest.raises(DatastoreFull):
        datastore.take(30)
    datastore.grow(110)
    assert datastore.full
    datastore.grow(120)
    assert not datastore.full


def test_new_volumes_avoid_closed_datastores():
    catalog = Catalog([ARRAY])
    array_of = catalog.array_of
    catalog.closed["gold"] = "it is being evacuated"
    assert catalog.default() == "plain"
    with pytest.raises(Refused, match="because it is being evacuated; choose one of plain"):
        catalog.check_admits("gold")
    catalog.replace(changed(ARRAY, LayoutChange(CREATE, "new", ("lun-2",))))
    assert list(array_of) == ["gold", "plain", "new"]
