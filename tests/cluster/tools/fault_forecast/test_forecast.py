"""A forecast from the present state shows what then happens."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.simulated.chaos.injector import SimulatedInjector
from cluster.tools.fault_forecast.forecast import FaultForecast, forecast
from cluster.tools.fault_forecast.present import ActiveFault
from fusion.chaos.faults.kinds import FaultKind as K
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault
from tests.cluster.tools.fault_forecast.datacenter import datacenter, read_site
from tests.support.commands.exports import present_of
from tests.support.commands.single_role import result_alone
from tests.support.experiments.lab_experiments import DB, HOSTS, LAB
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.site import Site, site

INFINITE = float("inf")


def fault(kind: K, *targets: str, lasts_s: float = 0.0) -> Fault:
    peers = ("vrm", "san-1", "gateway", "arbiter", "cna-3", "cna-4", "cna-5")
    return Fault(kind, 0.0, lasts_s, targets, LinkCut(peers=peers) if kind is K.PARTITION else None)


def restarts(there: Site) -> dict[str, float]:
    """Return when each VM that was restarted ran again."""

    async def asked() -> Sequence[pb.Failover]:
        return (await there.vrm.ListFailovers(pb.ListFailoversQuery())).failovers

    return {each.vm_name: each.running_s for each in there.world.run(asked()) if each.running_s > 0}


def forecast_in(folder: Path, *faults: tuple[float, Fault], known: bool = True) -> FaultForecast:
    """Begin ``faults`` after each other, at instants; return the forecast of the last one after
    comparing it with what happens.
    """
    with site(datacenter(folder)) as there:
        there.wait(10.0)
        injector, zero_s = SimulatedInjector(there.world), there.world.loop.now_s
        for at_s, earlier in faults[:-1]:
            there.wait(zero_s + at_s - there.world.loop.now_s)
            there.world.run(injector.inject(earlier))
        last_s, last = faults[-1]
        there.wait(zero_s + last_s - there.world.loop.now_s)
        active = [ActiveFault(earlier, last_s - at_s) for at_s, earlier in faults[:-1]]
        began_s, now = there.world.loop.now_s, read_site(there, *(active if known else ()))
        there.world.run(injector.inject(last))
        there.wait(60.0)
        ran_s = {vm: at_s - began_s for vm, at_s in restarts(there).items() if at_s > began_s}
    found = result_alone(forecast, now, last)
    expected = {each.vm: each.runs_after_s for each in found.vms if each.runs_after_s is not None}
    assert expected.keys() == ran_s.keys()
    assert expected == pytest.approx(ran_s, abs=2.0)
    assert found.notes == (
        () if known else ("cna-1 hasn't sent a heartbeat for 6 s, and is treated as dead",)
    )
    return found


def test_a_second_host_dies_while_the_first_is_being_replaced(tmp_path: Path) -> None:
    first, second = fault(K.HOST_CRASH, "cna-1"), fault(K.HOST_CRASH, "cna-2")
    found = forecast_in(tmp_path, (0.0, first), (6.0, second))
    assert {each.vm: each.already for each in found.vms} == {
        **dict.fromkeys(("web-1", "db-1"), True),
        **dict.fromkeys(("web-2", "db-2"), False),
    }


CRASH_1, CRASH_2 = fault(K.HOST_CRASH, "cna-1"), fault(K.HOST_CRASH, "cna-2")

#: The first fault, the time until the second, the second, and whether the first is known.
SECOND_FAILURES = {
    "after an unknown crash": (CRASH_1, 6.0, CRASH_2, False),
    "partition after a hang": (fault(K.HOST_HANG, "cna-1"), 8.0, fault(K.PARTITION, "cna-2"), True),
    "before the detection": (CRASH_1, 2.0, CRASH_2, True),
    "after the restarts": (CRASH_1, 60.0, CRASH_2, True),
    "hang after a partition": (
        fault(K.PARTITION, "cna-1"),
        30.0,
        fault(K.HOST_HANG, "cna-2"),
        True,
    ),
    "without the array": (fault(K.ARRAY_CRASH, "san-1"), 12.0, CRASH_2, True),
}


@pytest.mark.parametrize("name", rest_at_night(SECOND_FAILURES, usual=2))
def test_second_failures(name: str, tmp_path: Path) -> None:
    first, after_s, second, known = SECOND_FAILURES[name]
    forecast_in(tmp_path, (0.0, first), (after_s, second), known=known)


def test_vms_wait_for_their_array_and_for_room(tmp_path: Path) -> None:
    found = forecast_in(tmp_path, (0.0, fault(K.ARRAY_CRASH, "san-1")))
    assert len(found.vms) == 10
    assert {each.silent_s for each in found.vms} == {INFINITE}
    assert {each.why for each in found.vms} == {"storage san-1 not responding"}
    [shop] = found.services
    assert shop.lost_s == INFINITE
    assert {(it.awaited[0].cause, it.returns_s) for it in found.accounts} == {
        ("no-storage", INFINITE)
    }


@pytest.mark.parametrize("lasts_s", [5.0, 600.0])
def test_a_host_returns(lasts_s: float, tmp_path: Path) -> None:
    """A fault that lasts long takes no longer to simulate."""
    last = fault(K.HOST_CRASH, *(f"cna-{number}" for number in range(1, 6)), lasts_s=lasts_s)
    with site(datacenter(tmp_path)) as there:
        now = read_site(there)
    found = result_alone(forecast, now, last)
    assert len(found.vms) == 10
    assert all(lasts_s < (each.runs_after_s or 0.0) < lasts_s + 30.0 for each in found.vms)
    assert all(lasts_s < (each.silent_s or 0.0) < lasts_s + 30.0 for each in found.vms)
    account = found.accounts[0]
    assert account.lost_s == pytest.approx(found.services[0].lost_s, abs=0.1)
    assert all(phase.lost_s < 30.0 for phase in account.phases if phase.cause != "host-down")


SHOP = LAB | {"services": [{"name": "shop", "needs": [{"any": "db"}]}]}


@pytest.mark.parametrize("autostart", [False, True])
def test_a_vm_that_nothing_starts_has_no_end_of_its_downtime(autostart: bool) -> None:
    vm = DB | {"ha": False, "autostart": autostart}
    with Datacenter.simulate(SHOP | {"vms": [vm]}, seed=1) as dc:
        now = present_of(dc)
    found = result_alone(forecast, now, fault(K.HOST_CRASH, "h1", lasts_s=3.0))
    assert (found.vms[0].silent_s < INFINITE) == autostart
    assert (found.services[0].lost_s < INFINITE) == autostart


def test_a_vm_that_boots_after_a_failover_is_on_its_new_host() -> None:
    file = SHOP | {"hosts": [HOSTS | {"count": 2}], "vms": [DB | {"boot": "30s"}]}
    with Datacenter.simulate(file, seed=1) as dc:
        dc.fault("host_crash", "h1")
        dc.run(20)
        now = present_of(dc)
    [db] = result_alone(forecast, now, fault(K.HOST_CRASH, "h2")).vms
    assert (db.host, db.already, db.silent_s) == ("h2", True, INFINITE)
