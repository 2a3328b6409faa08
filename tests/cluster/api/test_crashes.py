"""Healing everything powers on crashed hosts, and no others."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster import Datacenter
from cluster.api.operations.crashes import CrashedHost, crashed_hosts, heal_hosts
from cluster.live.actors.power import LivePower
from fusion.errors import FusionError

FILE = {
    "datacenter": "main",
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB", "boot": "5s"}],
    "vms": [{"name": "web-{}", "count": 3, "vcpus": 1, "memory": "1GiB", "boot": "2s"}],
}


@pytest.fixture(params=[1, 3], ids=["own process", "shared process"])
def dc(request: pytest.FixtureRequest) -> Iterator[Datacenter]:
    with Datacenter.simulate(FILE | {"hosts_per_process": request.param}) as dc:
        yield dc


def crashed(dc: Datacenter) -> list[CrashedHost]:
    return dc._driver.read(crashed_hosts)


def off(dc: Datacenter) -> list[str]:
    return list(dc._driver.read(lambda it: LivePower(it.network).without_power()))


@pytest.mark.parametrize("wait_s", [0, 30], ids=["before the VRM notices", "after the restarts"])
def test_crashed_hosts_come_back(dc: Datacenter, wait_s: int) -> None:
    dc.hosts["h1"].crash()
    dc.hosts["h2"].crash()
    dc.hosts["h2"].crash()
    dc.run(wait_s)
    assert crashed(dc) == [CrashedHost("h1"), CrashedHost("h2")]
    dc.faults.heal()
    dc.faults.heal()
    assert (crashed(dc), off(dc)) == ([], [])
    dc.run("1m")
    assert [(host.state, host.incarnation) for host in dc.hosts] == [
        ("normal", 2),
        ("normal", 2),
        ("normal", 1),
    ]
    assert {vm.state for vm in dc.vms} == {"running"}


@pytest.mark.parametrize("steps", ["off", "off crash", "crash off", "crash on off"])
def test_a_host_that_was_powered_off_in_order_stays_off(dc: Datacenter, steps: str) -> None:
    host = dc.hosts["h1"]
    actions = {"off": lambda: host.off(force=True), "crash": host.crash, "on": host.on}
    for step in steps.split():
        actions[step]()
    dc.faults.heal()
    assert off(dc) == ["h1"]


def test_a_host_on_standby_stays_off() -> None:
    clusters = [{"name": "c", "drs": True, "power_management": {"aggressiveness": 9}}]
    with Datacenter.simulate(FILE | {"clusters": clusters}) as dc:
        dc.wait_until(lambda: any(host.standby for host in dc.hosts), timeout="2h")
        before = off(dc)
        dc.hosts[before[0]].crash()
        dc.faults.heal()
        assert set(off(dc)) >= set(before)


def test_healing_needs_no_vrm(dc: Datacenter) -> None:
    dc.hosts["h2"].off(force=True)
    dc.hosts["h1"].crash()
    dc.fault("vrm_crash")
    dc._driver.do(heal_hosts)
    assert off(dc) == ["h2"]


@pytest.mark.parametrize(("kind", "target"), [("host_crash", "h1"), ("site_loss", "main")])
def test_an_active_fault_keeps_a_crashed_host_off(dc: Datacenter, kind: str, target: str) -> None:
    dc.hosts["h1"].crash()
    dc.fault(kind, target)
    (refused,) = dc._driver.do(heal_hosts)
    assert refused.failure.startswith("h1 stays off until")
    assert "h1" in off(dc)
    dc.faults.heal()
    assert off(dc) == []


def test_each_site_heals_its_own_hosts() -> None:
    with Datacenter.simulate(FILE | {"second_site": {"name": "other"}}) as dc:
        other = dc.sites["other"]
        dc.hosts["h1"].crash()
        other.hosts["h2"].crash()
        loss = dc.fault("site_loss", "other")
        with pytest.raises(FusionError, match="h2 stays off until the power cut at its site"):
            other.faults.heal()
        loss.heal()
        other.faults.heal()
        assert (off(dc), off(other)) == (["h1"], [])
