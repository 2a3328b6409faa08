"""Answers about capacity with pools, local datastores and data in use."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter.loader import CheckedFile
from cluster.studies.answers import FEWEST_HOSTS, FULL_WHEN, HEADROOM, answers
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import overview_of
from cluster.studies.overview_phrases import after_loss, findings
from cluster.studies.purchase import parse_kind, with_more_hosts
from cluster.studies.relocation import relocation_of
from cluster.studies.relocation_phrases import details
from cluster.studies.storage_notes import storage_notes
from fusion.storage.pool_spec import Absence, Departure, Disks, PoolState
from fusion.studies.capacity.limits import UNLIMITED, Limits
from fusion.studies.capacity.pools import datastores, pools_of, sized_pools
from fusion.studies.headroom import FewestHosts
from fusion.studies.relocation.result import Relocation
from fusion.units import GIB
from tests.cluster.studies.pooled import VM, hosts_by, local, pooled

VSAN = {"like": "vsan", "disks": "10.48TiB", "used": "21.9TiB"}
KIND = "cores: 32, mhz: 2600, memory: 1TiB"
THICK = [{"name": "vm", **VM, "volumes": [{"size": "100GiB", "thin": False}]}]


def fewest(file: CheckedFile, **options: Any) -> list[FewestHosts]:
    return list(answers(file, [], [FEWEST_HOSTS], 600.0, **options).fewest or ())


def array(used: str) -> dict[str, Any]:
    stores = [{"name": "gold", "capacity": "1000GiB", "used": used}]
    return {"arrays": [{"name": "san", "datastores": stores}]}


def moved(estate: CheckedFile, there: CheckedFile) -> Relocation:
    return relocation_of(estate.expand(), there.expand(), [], 2, 600.0, limits=UNLIMITED)[0]


@pytest.mark.parametrize(
    ("hosts", "pool", "present", "bought"),
    [
        (10, VSAN, (5, 6), (5, 6)),
        (3, {}, (3, 3), (3, 3)),
        (6, {"like": "vsan"}, (3, 4), (3, 4)),
        (2, {"like": "vsan"}, (2, 2), (2, 2)),
        (4, {"used": "921GiB"}, (3, 4), (3, 4)),
        (4, {"used": "922GiB"}, (4, None), (4, 5)),
        (3, {"used": "922GiB"}, (None, None), (4, 5)),
        (4, {"monitors": "h2"}, (3, None), (3, None)),
        (6, {"hosts": "h[456]"}, (3, 3), (3, 3)),
        (30, {"used": "8TiB"}, (27, 28), (27, 28)),
    ],
)
def test_fewest_hosts(tmp_path: Path, hosts: int, pool: Any, present: Any, bought: Any) -> None:
    file = pooled(tmp_path, hosts, pool)
    for kind, expected in ((None, present), (parse_kind(KIND), bought)):
        [found] = fewest(file, bought=kind)
        assert (found.enough, found.with_a_spare, found.limit) == (*expected, "pool tank")
        assert set(found.places.values()) <= set(found.kept)


def test_without_a_spare_host_a_pool_stays_degraded(tmp_path: Path) -> None:
    file = pooled(tmp_path)
    assert "stays degraded" in fewest(file)[0].disks_with_spares[-1]
    assert "stays degraded" in list(storage_notes(file.expand()))[-1]


def test_limits_and_further_failures(tmp_path: Path) -> None:
    [found] = fewest(pooled(tmp_path, 10, VSAN), limits=Limits(storage=0.5), tolerated=2)
    assert (found.enough, found.with_a_spare, found.if_hosts_fail.hosts) == (9, 10, None)


def test_each_rack_keeps_hosts(tmp_path: Path) -> None:
    file = pooled(tmp_path, 3, {"domain": "rack"}, hosts=hosts_by("rack", "aaabbbccc"))
    [found], [new] = fewest(file), fewest(file, bought=parse_kind(KIND))
    assert (found.kept, found.with_a_spare) == (["h1", "h4", "h7"], 6)
    assert (new.enough, new.with_a_spare) == (3, 6)


def test_answers_for_clusters_of_one_pool_hold_together(tmp_path: Path) -> None:
    keys = {"clusters": [{"name": "a"}, {"name": "b"}], "hosts": hosts_by("cluster", "aaabbbbbbb")}
    file = pooled(tmp_path, 10, VSAN, vms=[{"name": "vm", "cluster": "a", **VM}], **keys)
    assert [(it.enough, it.with_a_spare) for it in fewest(file)] == [(3, 3), (2, 3)]
    assert sum(it.enough or 0 for it in fewest(file, bought=parse_kind(KIND))) == 5


@pytest.mark.parametrize("racks", ["aabbcc", "abbccc", "abcddeef"])
@pytest.mark.parametrize("like", ["ceph", "vsan", "fusionstorage"])
def test_no_failure_is_worse_than_the_worst(tmp_path: Path, like: str, racks: str) -> None:
    keys = {"like": like, "domain": "rack"} | ({} if like == "vsan" else {"monitors": "h[1-5]"})
    [pool] = pools_of(pooled(tmp_path, 1, keys, hosts=hosts_by("rack", racks)).expand())
    for losses in (1, 2):
        rooms = [pool.without(lost).room_bytes for lost in combinations(pool.spec.hosts, losses)]
        assert pool.worst(losses).room_bytes == min(rooms)


def test_the_host_of_a_stopped_local_vm_is_kept(tmp_path: Path) -> None:
    assert fewest(pooled(tmp_path, **local(start=False)))[0].kept == ["h3"]


def test_no_host_is_a_spare_for_a_local_vm(tmp_path: Path) -> None:
    [found] = fewest(pooled(tmp_path, **local()))
    assert (found.with_a_spare, found.limit_with_spares) == (None, "local volumes")


def test_added_hosts_join_the_pool(tmp_path: Path) -> None:
    file = with_more_hosts(pooled(tmp_path, 5, VSAN), parse_kind(f"{KIND}, count: 1"))
    assert fewest(file)[0].with_a_spare == 6


def test_data_grows_with_the_vms(tmp_path: Path) -> None:
    file = pooled(tmp_path, 10, VSAN)
    [full] = answers(file, [], [FULL_WHEN], 600.0, monthly=0.1).full_when or ()
    assert (full.now.months, full.after_a_failure.months, full.now.limit) == (9, 7, "pool tank")
    assert fewest(file, bought=parse_kind(KIND), monthly=0.03)[0].later[12] == (7, 8)


@pytest.mark.parametrize(("keys", "more"), [({}, (11, 8)), ({"storage": array("700GiB")}, (3, 3))])
def test_headroom_beside_the_data(tmp_path: Path, keys: Any, more: Any) -> None:
    [room] = answers(pooled(tmp_path, 4, vms=THICK, **keys), [], [HEADROOM], 600.0).headroom or ()
    assert (room.now, room.after_a_failure) == more


@pytest.mark.parametrize(
    ("pool", "cell", "clauses"),
    [
        ({"used": "870GiB"}, "tank 85 %", []),
        ({"used": "871GiB"}, "tank 85 %", ["above the warning level"]),
        ({"used": "921GiB"}, "tank 90 %", ["above the warning level"]),
        ({"used": "922GiB"}, "tank too full", ["doesn't have room to rebuild"]),
        ({"monitors": "h4"}, "tank blocked", ["blocks VMs"]),
    ],
)
def test_if_one_fails(tmp_path: Path, pool: Any, cell: str, clauses: list[str]) -> None:
    file = pooled(tmp_path, 4, pool)
    found = overview_of(file, estate_of_file(file), 600.0)
    assert after_loss(found.clusters[0]) == cell
    reasons = [it.reason for it in findings(found) if "pool tank" in it.reason]
    assert all(clause in reason for clause, reason in zip(clauses, reasons, strict=True))


@pytest.mark.parametrize("gib", [850, 851])
def test_used_counts_once(tmp_path: Path, gib: int) -> None:
    clusters = [{"name": "c", "memory_overcommit": True}]
    file = pooled(tmp_path, vms=THICK, storage=array(f"{gib}GiB"), clusters=clusters)
    found = overview_of(file, estate_of_file(file), 600.0)
    [use] = found.datastores
    assert (use.allocated_bytes, use.swap_bytes) == (gib * GIB, GIB)
    assert datastores(file.expand()) == (use,)
    assert any("nearly full" in it.fact for it in findings(found)) == (gib > 850)


@pytest.mark.parametrize(
    ("hosts", "expected"),
    [(4, (False, False, 1, 2, 0)), (5, (True, False, 0, 1, 0)), (6, (True, True, 0, 0, 1))],
)
def test_data_moves_into_a_pool(tmp_path: Path, hosts: int, expected: Any) -> None:
    there = pooled(tmp_path, hosts, VSAN | {"used": "0GiB"}, name="new", vms=[])
    found = moved(pooled(tmp_path, 10, VSAN), there)
    [to] = found.destinations
    more = to.more_hosts, to.more_with_a_spare, to.tolerated_hosts
    assert (found.fits, found.survives, *more) == expected
    assert to.limit == "pool tank"
    assert found.steps[0].clusters[0].survives


def test_local_volumes_move_to_shared_storage_and_back(tmp_path: Path) -> None:
    estate = pooled(tmp_path, **local())
    found = moved(estate, pooled(tmp_path, name="new", vms=[]))
    assert (found.survives, found.remarks.bound) == (True, 1)
    storage = {"local": local()["storage"]["local"]}
    found = moved(estate, pooled(tmp_path, name="new", vms=[], storage=storage))
    assert found.destinations[0].more_with_a_spare is None
    assert {it.spec.name: it.spec.local_host for it in found.datacenter.vms} == {
        "web": "h1",
        "db": "h3",
    }


@pytest.mark.parametrize("used", ["2TiB", "0GiB"])
def test_new_thin_volumes_are_as_full_as_the_others(tmp_path: Path, used: str) -> None:
    vms = [{"name": "v{}", "count": 6, **VM, "memory": "100GiB", "volumes": [{"size": "400GiB"}]}]
    file = pooled(tmp_path, 5, {"disks": "2TiB", "used": used}, vms=vms)
    [room] = answers(file, [], [HEADROOM], 600.0).headroom or ()
    assert (room.now, room.after_a_failure) == ((3, 1) if used == "2TiB" else (4, 2))
    assert ("take no space" in next(storage_notes(file.expand()))) == (used == "0GiB")


@pytest.mark.parametrize("volume", [{}, {"datastore": "ssd"}, {"datastore": "ssd.h2"}])
def test_the_overview_knows_all_local_volumes(tmp_path: Path, volume: Any) -> None:
    vms = [{"name": "vm", **VM, "volumes": [{"size": "9GiB", **volume}]}]
    file = pooled(tmp_path, vms=vms, storage={"local": local()["storage"]["local"]})
    found = overview_of(file, estate_of_file(file), 600.0)
    assert any("local volumes go down" in it.reason for it in findings(found))
    assert after_loss(found.clusters[0]) == "local disks"


@pytest.mark.parametrize(
    ("pool", "losses", "needs", "mended"),
    [
        ({"monitors": "h2"}, 1, "3 monitors", {"monitors": "h[1-3]"}),
        ({}, 2, "4 copies and 5 monitors", {"copies": 4, "minimum": 2, "monitors": "h[1-5]"}),
        ({"like": "vsan"}, 2, "3 copies", {"copies": 3}),
    ],
)
def test_what_helps_in_place_of_hosts(
    tmp_path: Path, pool: Any, losses: int, needs: str, mended: Any
) -> None:
    [found] = fewest(pooled(tmp_path, 7, pool), tolerated=losses)
    assert found.disks_with_spares[0].endswith(f"it needs {needs}")
    assert fewest(pooled(tmp_path, 7, pool | mended), tolerated=losses)[0].if_hosts_fail.hosts


@pytest.mark.parametrize("like", ["ceph", "vsan"])
@pytest.mark.parametrize(
    ("saved", "off", "left"),
    [
        ({}, ["h6"], 0),
        ({"out": True}, ["h6"], 4),
        ({"out": True}, [], 5),
        ({"out": True, "removed": True}, [], 4),
        ({"disks": Disks.EMPTY}, [], 0),
    ],
)
def test_the_saved_state_counts(tmp_path: Path, like: str, saved: Any, off: Any, left: int) -> None:
    datacenter = pooled(tmp_path, 6, {"like": like}).expand()
    state = PoolState(absences=(Absence("h6", Departure.ANNOUNCED, **saved),))
    spec = replace(datacenter.pools["tank"], state=state)
    [pool] = sized_pools({"tank": spec}, datastores(datacenter), off)
    assert pool.worst(1).room_bytes == left * spec.disk_bytes // spec.copies


@pytest.mark.parametrize("count", [2, 10])
@pytest.mark.parametrize("keys", [{}, {"storage": array("900GiB")}])
def test_data_grows_in_months_without_a_new_vm(tmp_path: Path, count: int, keys: Any) -> None:
    vms = [{"name": "vm{}", "count": count, **VM}]
    file = pooled(tmp_path, 5, {"used": "1400GiB"}, vms=vms, **keys)
    [full] = answers(file, [], [FULL_WHEN], 600.0, monthly=0.03).full_when or ()
    assert full.now.months == 4


def test_a_cluster_without_vms_is_full_with_its_pool(tmp_path: Path) -> None:
    keys = {"clusters": [{"name": "x"}, {"name": "y"}], "hosts": hosts_by("cluster", "xxxxxyy")}
    vms = [{"name": "vm", "cluster": "y", **VM}]
    file = pooled(tmp_path, 7, {"hosts": "h[1-5]", "used": "1400GiB"}, vms=vms, **keys)
    found = answers(file, [], [FULL_WHEN], 600.0, monthly=0.03).full_when or ()
    assert [(it.now.months, it.after_a_failure.months) for it in found] == [(4, 0), (4, 4)]


@pytest.mark.parametrize(
    ("hosts", "thin", "pin", "more"),
    [
        ("h*", True, {}, 11),
        ("h[23]", True, {}, 7),
        ("h*", False, {}, 5),
        ("h*", True, {"pinned_to": "h3"}, 3),
    ],
)
def test_new_vms_use_the_local_datastores_of_all_hosts(
    tmp_path: Path, hosts: str, thin: bool, pin: Any, more: int
) -> None:
    volumes = [{"size": "400GiB", "datastore": "ssd.h3", "thin": thin}]
    keys = local(memory="55GiB", volumes=volumes, **pin)
    keys["storage"]["local"][0]["hosts"] = hosts
    _, room = answers(pooled(tmp_path, **keys), [], [HEADROOM], 600.0).headroom or ()
    assert (room.now, room.after_a_failure) == (more, 0)


def test_a_vsan_with_a_witness_needs_two_hosts(tmp_path: Path) -> None:
    [found] = fewest(pooled(tmp_path, 2, {"like": "vsan"}))
    assert found.disks[0].endswith("with 1, it doesn't have the 2 hosts needed for its copies")


def test_local_volumes_are_named_as_the_cause_after_a_move(tmp_path: Path) -> None:
    there = pooled(tmp_path, name="new", vms=[], storage={"local": local()["storage"]["local"]})
    found = moved(pooled(tmp_path), there)
    assert after_loss(found.destinations[0].filled) == "local disks"
    assert "local volumes go down with their host" in next(details(found, 1))
