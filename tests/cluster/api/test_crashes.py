"""``Host.crash`` is the fault ``host_crash``. Healing it powers on no other hosts."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster import Datacenter
from cluster.live.actors.power import LivePower

FILE = {
    "datacenter": "main",
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB", "boot": "5s"}],
    "vms": [{"name": "web-{}", "count": 3, "vcpus": 1, "memory": "1GiB", "boot": "2s"}],
}


@pytest.fixture(params=[1, 3], ids=["own process", "shared process"])
def dc(request: pytest.FixtureRequest) -> Iterator[Datacenter]:
    with Datacenter.simulate(FILE | {"hosts_per_process": request.param}) as dc:
        yield dc


def crashed(dc: Datacenter) -> list[str]:
    return [host for each in dc.faults if each.kind == "host_crash" for host in each.targets]


def off(dc: Datacenter) -> list[str]:
    return list(dc._driver.read(lambda it: LivePower(it.network).without_power()))


@pytest.mark.parametrize("wait_s", [0, 30], ids=["before the VRM notices", "after the restarts"])
def test_crashed_hosts_come_back(dc: Datacenter, wait_s: int) -> None:
    dc.hosts["h1"].crash()
    dc.hosts["h2"].crash()
    dc.hosts["h2"].crash()
    dc.run(wait_s)
    assert crashed(dc) == ["h1", "h2", "h2"]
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


@pytest.mark.parametrize("crashes", [1, 2])
@pytest.mark.parametrize(("step", "stays_off"), [("on", []), ("off", ["h1"])])
def test_switching_a_crashed_host_ends_its_faults(
    dc: Datacenter, crashes: int, step: str, stays_off: list[str]
) -> None:
    host = dc.hosts["h1"]
    for _ in range(crashes):
        host.crash()
    dc.hosts["h2"].crash()
    host.on() if step == "on" else host.off(force=True)
    dc.run("1m")
    assert (crashed(dc), off(dc)) == (["h2"], [*stays_off, "h2"])
    host.crash()
    dc.faults.heal()
    assert off(dc) == stays_off


def test_removing_a_crashed_host_ends_its_fault() -> None:
    with Datacenter.simulate(FILE) as dc:
        dc.hosts["h1"].crash()
        dc.run("2m")
        dc.hosts["h1"].remove()
        assert crashed(dc) == []


def test_a_host_on_standby_stays_off() -> None:
    clusters = [{"name": "c", "drs": True, "power_management": {"aggressiveness": 9}}]
    with Datacenter.simulate(FILE | {"clusters": clusters, "heartbeat": {"interval": "30s"}}) as dc:
        dc.wait_until(lambda: any(host.standby for host in dc.hosts), timeout="2h", every="1m")
        before = off(dc)
        dc.hosts[before[0]].crash()
        dc.faults.heal()
        assert set(off(dc)) >= set(before)


def test_healing_needs_no_vrm(dc: Datacenter) -> None:
    dc.hosts["h2"].off(force=True)
    dc.hosts["h1"].crash()
    (crash,) = dc.faults
    dc.fault("vrm_crash")
    crash.heal()
    assert off(dc) == ["h2"]


@pytest.mark.parametrize(("kind", "target"), [("host_crash", "h1"), ("site_loss", "main")])
def test_an_active_fault_keeps_a_crashed_host_off(dc: Datacenter, kind: str, target: str) -> None:
    dc.hosts["h1"].crash()
    (crash,) = dc.faults
    dc.fault(kind, target)
    crash.heal()
    assert "h1" in off(dc)
    dc.faults.heal()
    assert off(dc) == []


def test_each_site_heals_its_own_hosts() -> None:
    with Datacenter.simulate(FILE | {"second_site": {"name": "other"}}) as dc:
        other = dc.sites["other"]
        dc.hosts["h1"].crash()
        other.hosts["h2"].crash()
        loss = dc.fault("site_loss", "other")
        other.faults.heal()
        assert "h2" in off(other)
        loss.heal()
        assert (off(dc), off(other)) == (["h1"], [])
