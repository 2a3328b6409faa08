"""Losses of hosts that have disks."""

from __future__ import annotations

import json
from itertools import combinations
from math import inf
from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter
from cluster.cli.study.command import study
from cluster.files.datacenter.loader import CheckedFile
from cluster.studies.answers import answers
from fusion.errors import InvalidInput
from fusion.policy.planned_pools import pools_at_launch
from fusion.storage.pool_notes import pool_notes
from fusion.storage.pool_spec import Condition
from fusion.studies.loss_results import Loss
from fusion.studies.pool_losses import PoolLosses
from tests.cluster.studies.pooled import VM, hosts_by, local, pooled, written


def loss_of(file: CheckedFile, lost: str) -> Loss:
    [loss] = answers(file, [lost], [], 600.0).losses[lost]
    return loss


@pytest.mark.parametrize(
    ("hosts", "used", "lost", "expected"),
    [
        (3, "100GiB", "host:h3", (0, 0, 3, "no spare domain")),
        (5, "100GiB", "host:h4+host:h5", (5, pytest.approx(805, abs=1), 0, "fits")),
        (5, "100GiB", "host:h1+host:h2", (5, None, 0, "no source")),
        (4, "921GiB", "host:h4", (0, 0, 4, "fits")),
        (4, "922GiB", "host:h4", (0, 0, 4, "no space")),
    ],
)
def test_blocks_and_rebuilds(
    tmp_path: Path, hosts: int, used: str, lost: str, expected: Any
) -> None:
    loss = loss_of(pooled(tmp_path, hosts, {"used": used}), lost)
    [pool] = loss.pools
    assert (loss.without_host, pool.blocked_s, pool.stalled_vms, pool.rebuild) == expected


@pytest.mark.parametrize("racks", ["abcdef", "aabbcd", "aabc"])
def test_one_volume_of_each_group_stands_for_all(tmp_path: Path, racks: str) -> None:
    pool = {"like": "vsan", "domain": "rack"}
    datacenter = pooled(tmp_path, 60, pool, hosts=hosts_by("rack", racks)).expand()
    losses = PoolLosses(datacenter, [vm.spec for vm in datacenter.vms])
    for lost in combinations([host.name for host in datacenter.hosts], 2):
        whole = pools_at_launch(datacenter)["tank"]
        whole.leave(lost)
        blocked, [effect] = losses.of(lost)
        expected = {it for it in whole.volumes if whole.condition_of(it) is Condition.BLOCKED}
        assert {f"{vm}/0" for vm in blocked} == expected
        whole.advance(inf)
        assert effect.rebuilt_s == (None if whole.missing else whole.now_s)


def test_vms_of_other_clusters_are_blocked_too(tmp_path: Path) -> None:
    keys = {"clusters": [{"name": "a"}, {"name": "b"}], "hosts": hosts_by("cluster", "aaab")}
    vms = [{"name": "far", "cluster": "b", **VM}]
    loss = loss_of(pooled(tmp_path, 4, {"hosts": "h[123]"}, vms=vms, **keys), "cluster:a")
    assert (loss.vms, loss.blocked[0].vms) == (1, ("far",))


def test_any_finds_the_only_monitor(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = written(tmp_path, 5, {"monitors": "h4", "not_modelled": "erasure coding"})
    study(file, lose=["host:any"], report=tmp_path / "out")
    text = " ".join(capsys.readouterr().out.split())
    assert "host h4: 5 VMs would stay down" in text
    assert "(pool tank blocked)" in text
    for answer in (text, (tmp_path / "out/report.html").read_text()):
        assert "blocked by pool tank (no quorum) until it is repaired" in answer
        assert "erasure coding" in answer
    assert "host h4,tank,5," in (tmp_path / "out/pool-losses.csv").read_text()
    study(file, lose=["host:any"], json=True)
    losses = json.loads(capsys.readouterr().out)["losses"]
    assert [each["pools"][0]["stall_s"] for each in losses] == [25, 25, 25, 0, 25]


def test_a_local_volume_waits_for_its_host(tmp_path: Path) -> None:
    loss = loss_of(pooled(tmp_path, **local(initial_host="h3")), "host:h3")
    assert [(it.vms, "ssd.h3" in it.why) for it in loss.left_out] == [(("db",), True)]


def test_members_wait_for_their_shared_volume(tmp_path: Path) -> None:
    tank = {"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1TiB", "used": "100GiB"}
    volume = {"size": "10GiB", "thin": False, "datastore": "tank"}
    file = pooled(
        tmp_path,
        storage=local()["storage"] | {"pools": [tank]},
        guest_clusters=[{"name": "sql", "vms": "vm1, vm2", "volume": volume}],
    )
    assert loss_of(file, "host:h2+host:h3").blocked[0].vms == ("vm1", "vm2")
    assert pools_at_launch(file.expand())["tank"].used_bytes == 100 * 2**30


@pytest.mark.parametrize("name", ["sql", "files"])
def test_a_shared_volume_on_a_vsan_has_the_holders_of_the_run(tmp_path: Path, name: str) -> None:
    tank = {"name": "tank", "like": "vsan", "hosts": "h[2-7]", "disks": "1TiB"}
    volume = {"size": "10GiB", "datastore": "tank"}
    keys = {
        "storage": {"arrays": local()["storage"]["arrays"], "pools": [tank]},
        "vms": [{"name": "vm{}", "count": 2, **VM, "initial_host": ["h1", "h8"]}],
        "guest_clusters": [{"name": name, "vms": "vm1, vm2", "volume": volume}],
    }
    datacenter = pooled(tmp_path, 8, **keys).expand()
    losses = PoolLosses(datacenter, [vm.spec for vm in datacenter.vms])
    pairs = combinations(datacenter.pools["tank"].hosts, 2)
    fatal = [pair for pair in pairs if losses.of(pair)[0].keys() == {"vm1", "vm2"}]
    assert len(fatal) == 3
    with Datacenter.simulate(written(tmp_path, 8, **keys)) as dc:
        for host in set(datacenter.pools["tank"].hosts).difference(*fatal):
            dc.hosts[host].crash()
        blocked = []
        for host in fatal[0]:
            dc.hosts[host].crash()
            dc.run(30)
            blocked.append(any(event.kind == "datastore.blocked" for event in dc.events))
    assert blocked == [False, True]


def test_disks_on_hosts_are_no_arrays(tmp_path: Path) -> None:
    assert loss_of(pooled(tmp_path, **local()), "array:any").what == "array san"
    with pytest.raises(InvalidInput, match="aren't arrays"):
        loss_of(pooled(tmp_path), "array:tank")


def test_values_of_the_file_are_not_assumed(tmp_path: Path) -> None:
    file = pooled(tmp_path, 3, {"like": "fusionstorage", "stall": "9s"})
    [note] = pool_notes(file.expand().arrays)
    assert "rebuild_after 5m" in note
    assert "stall" not in note


@pytest.mark.parametrize("lost", ["datastore:b", "array:san-b"])
def test_a_guest_cluster_needs_its_shared_volume(tmp_path: Path, lost: str) -> None:
    arrays = [
        {"name": f"san-{it}", "datastores": [{"name": it, "capacity": "1TiB"}]} for it in "ab"
    ]
    shared = {"name": "db", "vms": ["vm1", "vm2"], "volume": {"size": "1GiB", "datastore": "b"}}
    loss = loss_of(pooled(tmp_path, storage={"arrays": arrays}, guest_clusters=[shared]), lost)
    assert (loss.vms, [list(it.vms) for it in loss.left_out]) == (2, [["vm1", "vm2"]])
