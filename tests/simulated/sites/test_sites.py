"""Groups of VMs that two datacenters replicate, through failovers and failures."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.chaos import FaultRunner
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkImpairment
from fusion.chaos.faults.schedule import Fault
from fusion.spec import GIB
from tests.support.paired_sites import EVERY_S, GROUP, SHOP, PairedSite, paired_sites, small_shop
from tests.support.site import SUCCEEDED

FAILED = vrm_pb2.TASK_STATUS_FAILED
LATE = "site.copy-late"


def take_over(site: PairedSite, **options: bool) -> None:
    """Have ``site`` serve the group, and check the order and the time of its start."""
    task = site.end(site.fail_over(**options))
    assert task.status == SUCCEEDED, task.reason
    recovery = site.recovery()
    first, second = recovery.steps
    assert list(first.vms) == ["db"]
    assert first.answered_s <= second.started_s
    assert recovery.ended_s - recovery.began_s <= recovery.bound_s


def test_a_group_goes_to_the_other_site_and_back_without_a_loss() -> None:
    clients = [{"vms": "db", "every": "1s"}, {"vms": "web-1", "every": "1s", "durability": "ram"}]
    with paired_sites(small_shop(clients=clients)) as (paris, lyon):
        for here, there in ((paris, lyon), (lyon, paris)):
            there.wait(3.0)
            take_over(there)
            assert (here.running(), there.running()) == (set(), SHOP)
            assert (here.role, there.role) == ("following", "serving")
            assert [client.lost for client in there.ledgers()] == [0, 0]
        assert not [e for site in (paris, lyon) for e in site.events() if e.kind == LATE]


def test_a_site_dies_and_returns() -> None:
    with paired_sites() as (paris, lyon):
        paris.wait(10.0)
        age_s = lyon.group().age_s
        paris.strike(FaultKind.SITE_LOSS, "paris", 35.0)
        task = lyon.end(lyon.fail_over())
        assert task.status == FAILED
        assert "paris does not answer" in task.reason
        assert "--force" in task.reason

        take_over(lyon, force=True)
        for client in lyon.ledgers():  # each sends an entry a second
            assert age_s - 1.0 <= client.lost <= age_s + 1.0 <= EVERY_S
        paris.wait(35.0)
        paris.until(lambda: paris.role == "overtaken", "paris to find out")
        assert (paris.running(), lyon.running()) == (set(), SHOP)
        assert (paris.alarms(), lyon.alarms()) == ({"site.overtaken"}, {LATE})
        start = vrm_pb2.VmOrder(request_id="start", vm="db")
        assert "which lyon took over by force" in paris.refusal(paris.vrm.StartVm, start)
        plain = pb.FailOverGroupRequest(group=GROUP)
        assert "fail-back' discards them" in paris.refusal(paris.sites.FailOverGroup, plain)

        lost = [client.lost for client in lyon.ledgers()]
        take_over(paris, discard=True)
        assert (paris.running(), lyon.running()) == (SHOP, set())
        assert [client.lost for client in paris.ledgers()] == lost
        lyon.await_copy()
        assert paris.alarms() == set()


def test_clients_get_no_answers_of_both_sites_after_force() -> None:
    with paired_sites() as (paris, lyon), paris.world.site_line.cut():
        take_over(lyon, force=True)
        paris.world.kill_gateway()
        lyon.strike(FaultKind.VRM_CRASH, "vrm", 5.0)  # only paris claims the group for a time
        paris.world.run(paris.world.start_gateway())
        paris.wait(10.0)
        assert paris.running() == lyon.running() == SHOP

        answers = list(paris.world.gateway.facts.answered())
        moved_s = min(at_s for _, _, at_s, elsewhere in answers if elsewhere)
        assert all(elsewhere for _, _, at_s, elsewhere in answers if at_s >= moved_s)
        copy_s = lyon.recovery().copy_s
        for client in lyon.ledgers():
            later = [a for a in answers if a[0].name == client.name and a[2] > copy_s and not a[3]]
            assert client.lost == len(later) > 5


def test_only_changes_go_back_once_they_are_discarded() -> None:
    with paired_sites() as (paris, lyon):
        paris.wait(120.0)
        lyon.await_copy()
        paris.wait(1.0)
        of_an_interval = paris.group().copied_bytes
        with paris.world.site_line.cut():
            take_over(lyon, force=True)
            paris.wait(5.0)
        paris.until(lambda: paris.role == "overtaken", "paris to find out")
        with paris.world.site_line.cut():  # nothing is discarded for a fail-back that fails
            assert paris.end(paris.fail_over(discard=True)).status == FAILED
            assert paris.role == "overtaken"
        paris.call(paris.sites.DiscardGroup, pb.DiscardGroupRequest(group=GROUP))
        paris.await_copy()
        paris.wait(1.0)
        assert 0 < lyon.group().copied_bytes < 3 * of_an_interval
        assert (paris.running(), lyon.running()) == (set(), SHOP)
        assert lyon.alarms() == set()


def test_a_line_that_is_cut_for_an_hour_raises_an_alarm_and_then_carries_one_copy() -> None:
    groups = [{"name": GROUP, "vms": "db, web-*", "every": "5m"}]
    slow = small_shop(site_groups=groups, clients=[{"vms": "db", "every": "30s"}])
    slow = replace(slow, heartbeat_interval_s=10.0, tick_s=10.0, lease_s=90.0, renewal_s=30.0)
    with paired_sites(slow) as (paris, lyon):
        copy_s = paris.world.loop.now_s - paris.group().age_s
        with paris.world.site_line.cut():
            paris.wait(3600.0)
            for site in (paris, lyon):
                (alarm,) = (event for event in site.events() if event.kind == LATE)
                assert alarm.time_s == pytest.approx(copy_s + 300.0, abs=0.1)
                assert site.alarms() == {LATE}
            assert paris.group().reason == "lyon does not answer"
        lyon.await_copy()
        paris.wait(120.0)
        assert paris.group().age_s >= 120.0
        assert paris.group().copied_bytes == pytest.approx(120 * slow.clients[0].size_bytes, 0.03)
        assert paris.alarms() == lyon.alarms() == set()


@pytest.mark.parametrize(("bandwidth", "late"), [("8Mbit/s", False), ("1500kbit/s", True)])
def test_copies_begin_early_enough_or_there_is_an_alarm(bandwidth: str, late: bool) -> None:
    clients = [{"vms": "db", "every": "1s", "size": "256KiB"}]  # 2.1 Mbit/s
    datacenter = small_shop(clients=clients, second_site={"name": "lyon", "bandwidth": bandwidth})
    with paired_sites(datacenter) as (paris, lyon):
        ages_s = []
        for _ in range(100):
            paris.wait(1.0)
            ages_s.append(lyon.group().age_s)
        assert (max(ages_s) > EVERY_S) == late
        for site in (paris, lyon):
            assert any(event.kind == LATE for event in site.events()) == late


def test_guests_pause_longer_if_there_would_be_no_copy_otherwise() -> None:
    with paired_sites() as (paris, lyon):
        slow = LinkImpairment(latency_s=0.1)
        fault = Fault(FaultKind.SLOW_LINK, paris.world.loop.now_s, 40.0, ("san-1",), slow)
        FaultRunner(paris.world, ()).add(fault)
        paris.wait(40.0)
        assert lyon.group().age_s < EVERY_S


@pytest.mark.parametrize(
    ("kind", "target", "lasts_s", "after_s"),
    [
        (FaultKind.VRM_CRASH, "vrm", 4.0, 8.0),
        (FaultKind.HOST_CRASH, "cna-1", 40.0, 8.0),
        (FaultKind.ARRAY_CRASH, "san-1", 20.0, 5.0),
        (FaultKind.SITE_LOSS, "lyon", 10.0, 12.0),
    ],
)
def test_a_further_failure_only_delays_the_start(
    kind: FaultKind, target: str, lasts_s: float, after_s: float
) -> None:
    with paired_sites() as (paris, lyon):
        paris.strike(FaultKind.SITE_LOSS, "paris", 60.0)
        task = lyon.fail_over(force=True)
        lyon.wait(after_s)
        assert lyon.running() != SHOP
        (paris if kind is FaultKind.SITE_LOSS else lyon).strike(kind, target, lasts_s)
        assert lyon.end(task).status == SUCCEEDED
        lyon.until(lambda: lyon.running() == SHOP, "all VMs")
        paris.wait(50.0)


def test_with_too_little_room_only_force_goes_on_and_keeps_the_order() -> None:
    datacenter = small_shop()
    second = datacenter.second_site
    host = second.datacenter.hosts[0]
    host = replace(host, memory_bytes=host.dom0.memory_bytes + 5 * GIB)
    second = replace(second, datacenter=replace(second.datacenter, hosts=(host,)))
    with paired_sites(replace(datacenter, second_site=second)) as (paris, lyon):
        task = lyon.end(lyon.fail_over())
        assert "stays where it is, since here 1 of 3 VMs could not start (web-2" in task.reason
        assert paris.running() == SHOP

        task = lyon.end(lyon.fail_over(force=True))
        assert task.status == FAILED
        assert "is served here, but 1 of 2 VMs did not start (web-2" in task.reason
        assert lyon.running() == {"db", "web-1"}
        assert "site.start" in lyon.alarms()

        lyon.order(lambda: lyon.vrm.StopVm(vrm_pb2.VmOrder(request_id="room", vm="web-1")))
        lyon.until(lambda: lyon.running() == {"db", "web-2"}, "the start in the free room")
        lyon.until(lambda: "site.start" not in lyon.alarms(), "the end of the alarm")


def test_a_step_waits_until_clients_get_answers_unless_it_is_cancelled() -> None:
    with paired_sites() as (paris, lyon):
        lyon.strike(FaultKind.CLOSED_PORT, "db", 25.0)
        lyon.fail_over()
        lyon.until(lambda: "db" in lyon.running(), "the database")
        lyon.wait(8.0)
        assert lyon.running() == {"db"}

        (start,) = (task for task in lyon.tasks() if task.kind == "site.start")
        lyon.call(lyon.vrm.CancelTask, vrm_pb2.CancelTaskRequest(id=start.id))
        lyon.order(lambda: lyon.vrm.StartVm(vrm_pb2.VmOrder(request_id="web", vm="web-1")))
        assert lyon.running() == {"db", "web-1"}
        assert paris.role == "following"
