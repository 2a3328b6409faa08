"""Datastores, volumes and arrays through the library."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from math import nan

import pytest

from cluster import (
    Datacenter,
    FusionError,
    InvalidInput,
    NotFound,
    Refused,
    Volume,
)
from fusion.units import GIB, MIB
from tests.support import library_tour
from tests.support.commands.cli_output import Fusion
from tests.support.commands.library_rows import Printed, assert_typed, printing
from tests.support.library_tour import HOST, STORAGE, VM
from tests.support.library_tour.storage import tour

FILE = {
    "datacenter": "small",
    "hosts": [{"name": "cna-{}", "count": 2, **HOST}],
    "vms": [{"name": "web-{}", "count": 2, **VM}],
    "storage": {**STORAGE, "standby": False},
}


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(FILE, seed=1) as datacenter:
        yield datacenter


@pytest.fixture
def printed(dc: Datacenter, fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> Printed:
    return printing(dc, fusion, monkeypatch)


@pytest.fixture
def volume(dc: Datacenter) -> Volume:
    return dc.volumes.create("data", "1GiB")


def test_the_tour() -> None:
    with Datacenter.simulate(library_tour.FILE, seed=1) as dc:
        before = list(dc.volumes), list(dc.datastores)
        found = tour(dc)
        assert (list(dc.volumes), list(dc.datastores)) == before
    assert found[:7] == [["lun-2", "lun-3"], 2 * GIB, 100, ["first"], True, "gold", False]
    assert found[7:] == ["web-2", True, None, [None, None], [], True, True, True]


def test_rows_are_those_of_commands(dc: Datacenter, printed: Printed) -> None:
    volume = dc.volumes.create("data", "1GiB", thick=True, shared=True)
    volume.attach("web-1")
    volume.reservation.register("web-1", key=42)
    volume.reservation.reserve("web-1", type="exclusive")
    free = dc.volumes.create(size=GIB)
    free.snapshot("first")
    free.set_load(iops=5)
    assert (volume.kind, volume.reservation.type, free.name) == ("thick", "exclusive", free.id)
    assert printed("volume list")["volumes"] == dc.volumes.to_dicts()
    assert [row["id"] for row in printed("volume list --vm web-1")["volumes"]] == [
        each.id for each in dc.volumes.where(vm="web-1")
    ]
    assert printed("volume snapshot list")["snapshots"] == dc.volumes.snapshots.to_dicts() != []
    assert printed("volume reservation data") == volume.reservation.to_dict()
    assert printed("volume audit") == dc.volumes.audit().to_dict()
    assert printed("datastore list")["datastores"] == dc.datastores.to_dicts()
    assert printed("datastore devices")["devices"] == dc.datastores.devices.to_dicts()
    before = dc.now, dc.digest
    for found in (dc.volumes, free.snapshots, dc.datastores, dc.datastores.devices):
        assert_typed(list(found))
    assert_typed(volume.reservation)
    assert (dc.now, dc.digest) == before


def test_limits_and_loads_are_replaced(volume: Volume) -> None:
    volume.limit(read_iops=10, write_iops=20, read_rate="1MiB/s", write_rate=2 * MIB, weight=3)
    assert list(volume.limits.to_dict().values()) == [10, 20, None, MIB, 2 * MIB, None]
    volume.limit(total_rate="3MiB/s")
    assert (volume.limits.read_iops, volume.limits.total_bytes_s) == (None, 3 * MIB)
    assert volume.weight == 3
    volume.set_load(iops=100, rate="1MiB/s", reads=25)
    assert (volume.load.iops, volume.load.bytes_s, volume.load.read_share) == (100, MIB, 0.25)
    volume.set_load(profile="desktop")
    assert volume.load.iops != 100
    volume.set_load()
    assert volume.load is None


def test_a_handle_is_a_source_whatever_else_has_its_name(dc: Datacenter, volume: Volume) -> None:
    vm = dc.vms["web-1"]
    template = dc.templates.create("data", vm)
    with pytest.raises(InvalidInput, match="is ambiguous"):
        dc.volumes.create(source="data")
    sizes = [dc.volumes.create(source=each).size_bytes for each in (volume, template, vm)]
    assert sizes == [GIB, *[dc.volumes.where(vm=vm)[0].size_bytes] * 2]


def test_a_volume_leaves_snapshots_only_if_told_so(dc: Datacenter, volume: Volume) -> None:
    assert volume.attach(dc.vms["web-1"], wait=False).wait().status == "succeeded"
    assert (volume.state, volume.vm, volume.index) == ("attached", "web-1", 1)
    dc.vms["web-1"].snapshot("first")
    with pytest.raises(Refused, match="snapshot"):
        volume.detach()
    volume.detach(drop_snapshots=True)
    assert volume.state == "free"


def test_datastores_by_size(dc: Datacenter, volume: Volume) -> None:
    small = dc.datastores.create("small", "100GiB", array=dc.arrays["san"])
    dc.datastores.create("other", "100GiB", wait=False).wait()
    small.expand("200GiB")
    volume.migrate(small)
    assert (small.capacity_bytes, small.expansions, small.volumes) == (200 * GIB, 1, 1)
    with pytest.raises(Refused):
        small.delete()
    small.evacuate(to=dc.datastores["other"])
    assert volume.datastore == "other"


def test_figures_of_a_silent_array_are_unknown(dc: Datacenter, printed: Printed) -> None:
    volume, snapshot = dc.volumes.create("data", GIB, shared=True), dc.vms["web-1"].snapshot("s")
    with dc.fault("array_crash", "san"):
        assert (volume.allocated_bytes, snapshot.stored_bytes) == (None, None)
        assert not dc.datastores["gold"].reachable
        with pytest.raises(FusionError, match="storage san is not responding"):
            volume.reservation.to_dict()
        audit = dc.volumes.audit()
        assert not audit.agrees and [each.party for each in audit.silent] == ["san"]


MISTAKES: dict[str, Callable[[Datacenter, Volume], object]] = {
    "SIZE: specify the volume size": lambda dc, it: dc.volumes.create("other"),
    "SIZE: True is not a size": lambda dc, it: dc.volumes.create("other", True),
    "--thick: 1 must be True or False": lambda dc, it: dc.volumes.create("other", GIB, thick=1),
    "size: -1 is not a size": lambda dc, it: it.resize(-1),
    "vm: expected Vm, got <Volume data>": lambda dc, it: it.attach(it),
    "source: expected Volume, got <Host cna-1>": lambda dc, it: it.copy_from(dc.hosts["cna-1"]),
    "--total-iops: nan is not a number": lambda dc, it: it.limit(total_iops=nan),
    "--weight: 0 is not": lambda dc, it: it.limit(weight=0),
    "--read-rate: '1Gbit/s'": lambda dc, it: it.limit(read_rate="1Gbit/s"),
    "--reads: requires --iops or --rate": lambda dc, it: it.set_load(reads=70),
    "--profile: can't be combined": lambda dc, it: it.set_load(profile="desktop", iops=1),
    "either --device": lambda dc, it: dc.datastores.create("other", GIB, device="lun-2"),
    "device: 2 is not a name": lambda dc, it: dc.datastores["gold"].expand(device=2),
    "to: None is not a name": lambda dc, it: dc.datastores["gold"].evacuate(None),
}


def test_bad_input_sends_nothing(dc: Datacenter, volume: Volume) -> None:
    before = dc.now, dc.digest
    for sentence, mistake in MISTAKES.items():
        with pytest.raises(InvalidInput, match=sentence):
            mistake(dc, volume)
    assert (dc.now, dc.digest) == before


def test_only_a_shared_volume_has_a_reservation(dc: Datacenter, volume: Volume) -> None:
    with pytest.raises(InvalidInput, match="is not shared"):
        volume.reservation.to_dict()
    reservation = dc.volumes.create("quorum", GIB, shared=True).reservation
    with pytest.raises(InvalidInput, match="--key: must be a number from 1"):
        reservation.register("web-1", key=True)


def test_a_deleted_volume_is_not_its_successor(dc: Datacenter, volume: Volume) -> None:
    volume.delete()
    dc.volumes.create("data", GIB)
    for use in (volume.delete, volume.to_dict):
        with pytest.raises(NotFound, match="volume data was deleted"):
            use()


def test_an_array_without_a_standby_refuses(dc: Datacenter) -> None:
    assert dc.arrays.to_dicts() == [{"name": "san", "standby": False}]
    for use in (dc.arrays["san"].status, dc.arrays["san"].switch):
        with pytest.raises(Refused, match="array san has no standby"):
            use()


def test_an_array_is_switched_without_the_vrm() -> None:
    with Datacenter.simulate({**FILE, "storage": STORAGE}, seed=1) as dc, dc.fault("vrm_hang"):
        array = dc.arrays["san"]
        before = array.status()
        assert array.switch().active == before.standby == array.status().active
