"""New standbys after the loss of hosts: VMs that were lost with them get their room first."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from cluster import Datacenter
from cluster.rpc.v1 import pairs_pb2, pairs_pb2_grpc
from fusion.base import seeds
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import PlannedVm
from tests.support.availability.ha_world import LEASE_S, RENEWAL_S, disk_vm, stored
from tests.support.worlds.site import RUNNING, Site, site

#: Time in which lost VMs run again, and others have had several chances to get standbys.
RESTARTED_S = 40.0

#: Longest time from a crash until the next standby begins, while nothing has to wait for it.
AT_ONCE_S = 2.5


@contextmanager
def losing(hosts: int, *others: PlannedVm, gib: int = 8) -> Iterator[Site]:
    """Run a protected VM on cna-01, and ``others``; hosts have 16 GiB."""
    protected = replace(disk_vm("db", gib=gib, vcpus=1), fault_tolerance=PairSettings())
    vms = (PlannedVm(protected, "db", True, "cna-01"), *others)
    with site(replace(stored([], hosts=hosts), vms=vms)) as here:
        here.until(lambda: standby(here), "the standby")
        here.wait(5.0)
        yield here


def planned(name: str, host: str, boot_s: float = 2.0) -> PlannedVm:
    """Return a VM that takes half a host."""
    return PlannedVm(disk_vm(name, gib=8, vcpus=1, boot_s=boot_s), "web", True, host)


def standby(here: Site) -> str:
    """Return the host of the standby, also of one that is not complete."""
    stub = pairs_pb2_grpc.FaultToleranceStub(here.channel)

    async def ask() -> pairs_pb2.ListPairsAnswer:
        return await stub.ListPairs(pairs_pb2.ListPairsQuery())

    (pair,) = here.world.run(ask()).pairs
    return pair.standby


def test_a_lost_vm_gets_the_last_room_before_a_new_standby() -> None:
    with losing(
        3, planned("web", "cna-01"), planned("a", "cna-02"), planned("b", "cna-03")
    ) as here:
        here.world.kill_host("cna-01")
        here.wait(RESTARTED_S)
        assert here.vms()["web"].state == RUNNING
        assert standby(here) == ""
        here.settle()


def test_a_new_standby_begins_at_once_if_lost_vms_have_room_beside_it() -> None:
    with losing(
        4, planned("web", "cna-01"), planned("a", "cna-02"), planned("b", "cna-03")
    ) as here:
        before = standby(here)
        here.world.kill_host("cna-01")
        here.wait(AT_ONCE_S)
        assert here.vms()["db"].host == before
        assert standby(here) not in ("", before, "cna-01")
        here.wait(RESTARTED_S)
        here.settle()


def test_a_vm_that_fits_nowhere_does_not_keep_others_from_getting_standbys() -> None:
    large = PlannedVm(disk_vm("large", gib=16, vcpus=1), "web", True, "cna-04")
    with losing(4, planned("web", "cna-01"), planned("a", "cna-02"), large) as here:
        here.world.kill_host("cna-04")
        here.world.kill_host(standby(here))
        here.wait(RESTARTED_S)
        assert here.vms()["large"].state != RUNNING
        assert standby(here)


def test_a_lost_vm_comes_first_after_a_restart_of_the_vrm_as_well() -> None:
    """An array that has just started grants no VM to another host until a lease has passed."""
    with losing(
        3, planned("web", "cna-01"), planned("a", "cna-02"), planned("b", "cna-03")
    ) as here:
        here.world.kill_host("cna-01")
        here.until(lambda: any(event.kind == "host.dead" for event in here.events()), "a verdict")
        here.world.kill_vrm()
        here.world.kill_array("san-1")
        here.wait(LEASE_S + 3 * RENEWAL_S)
        here.world.run(here.world.start_array("san-1"))
        here.world.run(here.world.start_vrm())
        here.wait(RESTARTED_S)
        assert here.vms()["web"].state == RUNNING
        assert standby(here) == ""
        here.settle()


def test_a_vm_that_loses_its_second_host_comes_first_again() -> None:
    """It boots there for longer than a host that is silent stays in doubt."""
    with losing(5, planned("web", "cna-03", boot_s=60.0), gib=16) as here:
        here.world.kill_host("cna-03")
        here.wait(RESTARTED_S)
        second = here.vms()["web"].host
        assert second not in ("", "cna-03")
        here.world.kill_host(second)
        here.world.kill_host(standby(here))
        here.wait(RESTARTED_S)
        assert here.vms()["web"].host not in ("", second)
        assert standby(here) == ""
        here.settle()


@pytest.mark.seeds(1)
def test_no_vm_stays_down_for_a_standby_that_began_after_its_loss(seed: int) -> None:
    """All VMs are of one size, so room for a standby is room for any of them."""
    rng = seeds.generator(seed, "losses")
    halves = rng.permutation([f"cna-{row:02}" for row in (2, 2, 3, 3, 4, 4, 5, 5)]).tolist()
    others = [
        planned(f"other-{number}", host, float(rng.choice([2.0, 30.0])))
        for number, host in enumerate(halves[: int(rng.integers(3, 7))])
    ]
    with losing(5, planned("web", "cna-01"), *others) as here:
        for host in ("cna-01", *rng.permutation([f"cna-{row:02}" for row in range(2, 6)])[:2]):
            before = standby(here)
            here.world.kill_host(str(host))
            here.wait(float(rng.choice([0.3, 3.0, 9.0, 25.0])))
            if rng.random() < 0.3:
                here.world.kill_vrm()
                here.wait(float(rng.choice([1.0, 20.0])))
                here.world.run(here.world.start_vrm())
                here.until(here.vms, "the VRM")
        here.wait(2 * RESTARTED_S)
        assert here.all_run() or standby(here) in ("", before)
        assert here.found == []


@pytest.mark.parametrize("lost", [["h1"], ["h2"], ["h1", "h2"]], ids="+".join)
def test_a_named_host_counts_only_for_the_first_standby(lost) -> None:
    hosts = [{"name": "h{}", "count": 4, "cores": 8, "mhz": 2600, "memory": "32GiB"}]
    vms = [{"name": "db", "vcpus": 1, "mhz": 2000, "memory": "1GiB", "initial_host": "h1"}]
    with Datacenter.simulate({"hosts": hosts, "vms": vms}) as dc:
        dc.vms["db"].protect(to="h2")
        for host in lost:
            dc.hosts[host].crash()
        dc.run(RESTARTED_S)
        pair = dc.vms["db"].ft_pair
        assert pair.standby in ("h3", "h4")
