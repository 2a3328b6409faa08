"""Failovers that overfill hosts, and the life of such hosts afterwards."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from cluster import Datacenter, Refused, SimulationFailed, TaskFailed
from cluster.files.datacenter import load
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.placement.placer import Placer
from fusion.fleet.fleet import Fleet
from fusion.fleet.frames import FleetFrames

#: Three hosts with room for four VMs each.
FILE = """
datacenter: tight
hosts_per_actor: {packed}
clusters: [{{name: c, placement: pack, memory_overcommit: {{ratio: 1, restart_ratio: {ratio}}}}}]
hosts: [{{name: "h{{}}", count: 3, cores: 16, mhz: 2600, memory: 19GiB, numa_nodes: 2}}]
vms:
  - {{name: "vm{{}}", count: 12, vcpus: 1, mhz: 500, memory: 4GiB, boot: 1s{more}}}
  - {{name: idle, vcpus: 1, mhz: 500, memory: 1GiB, start: false}}
"""


def tight(folder: Path, ratio: float = 3, more: str = "", packed: int = 1) -> Datacenter:
    file = folder / "tight.yaml"
    file.write_text(FILE.format(ratio=ratio, more=more, packed=packed))
    return Datacenter.simulate(file)


def lose_a_host(dc: Datacenter) -> None:
    dc.fault("host_crash", "h1")
    dc.run("15s")


def running(dc: Datacenter) -> dict[str, int]:
    return Counter(str(vm.host) for vm in dc.vms if vm.state == "running")


@pytest.mark.parametrize(
    ("ratio", "more", "each"),
    [(3, "", 6), (1.5, "", 6), (1.49, "", 5), (3, ", memory_reservation: 75%", 5)],
)
def test_failovers_overfill_hosts_evenly(
    tmp_path: Path, ratio: float, more: str, each: int
) -> None:
    with tight(tmp_path, ratio, more) as dc:
        lose_a_host(dc)
        assert running(dc) == {"h2": each, "h3": each}


@pytest.mark.parametrize("packed", [1, 3])
def test_a_host_reclaims_memory_only_while_it_is_overfull(tmp_path: Path, packed: int) -> None:
    with tight(tmp_path, packed=packed) as dc:
        host = dc.hosts["h2"]
        assert not host.memory().mechanisms
        lose_a_host(dc)
        assert host.memory().mechanisms
        assert host.memory().free_bytes >= 0
        assert "host.memory" in {event.kind for event in dc.events}
        first, second, *_ = (vm for vm in dc.vms if vm.host == host)
        first.reboot()
        with pytest.raises(TaskFailed, match="memory"):
            dc.vms["idle"].start()
        with pytest.raises(Refused, match="memory"):
            first.migrate(to="h3")
        dc.faults.heal()
        dc.wait_until(lambda: dc.hosts["h1"].state == "normal")
        first.migrate(to="h1")
        assert host.memory().mechanisms
        second.stop()
        assert not host.memory().mechanisms
        assert dc.hosts["h3"].memory().mechanisms


def test_a_saved_state_resumes_whole(tmp_path: Path) -> None:
    with tight(tmp_path) as dc:
        lose_a_host(dc)
        dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as dc:
        assert running(dc) == {"h2": 6, "h3": 6}


def test_a_forecast_begins_with_all_vms(tmp_path: Path) -> None:
    with tight(tmp_path) as dc:
        lose_a_host(dc)
        found = dc.forecast("host_crash", "h2")
        assert not found.notes
        assert [vm.restarts_on for vm in found.vms] == ["h3"] * 6


@pytest.mark.parametrize(("vms", "lacks"), [(4, False), (6, False), (11, True)])
def test_time_is_skipped_unless_a_host_may_swap(tmp_path: Path, vms: int, lacks: bool) -> None:
    file = tmp_path / "tight.yaml"
    file.write_text(FILE.format(ratio=3, more=", memory_profile: windows-desktop", packed=1))
    datacenter = load(file)
    fleet = Fleet(datacenter.hosts)
    fleet.power_on("h1")
    for number, vm in enumerate(datacenter.vms[:vms], 1):
        fleet.start("h1", number, vm.spec, 1)
    for now_s in range(0, 400, 10):
        fleet.advance(now_s)
    assert bool(fleet.why_loads_matter()) == lacks


@pytest.mark.planted
def test_a_host_that_reclaims_nothing_is_found(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FleetFrames, "_follow_hosts", lambda *_: False)
    with pytest.raises(SimulationFailed, match="reclaims no memory"), tight(tmp_path) as dc:
        lose_a_host(dc)


@pytest.mark.planted
@pytest.mark.parametrize("order", ["start", "start after failovers", "migrate"])
def test_an_ordinary_order_that_overfills_a_host_is_found(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, order: str
) -> None:
    snapshot, facts = Placer.snapshot, MigrationPlanner._host_facts
    with pytest.raises(SimulationFailed, match="without a failover"), tight(tmp_path) as dc:
        if order == "start after failovers":
            lose_a_host(dc)
        monkeypatch.setattr(Placer, "snapshot", lambda *given: snapshot(*given).for_restarts())
        monkeypatch.setattr(
            MigrationPlanner,
            "_host_facts",
            lambda *given, **named: replace(facts(*given, **named), memory_committed_bytes=0),
        )
        dc.vms["vm1"].migrate() if order == "migrate" else dc.vms["idle"].start()
