"""Groups of VMs that two datacenters replicate, through failovers and failures."""

from __future__ import annotations

from dataclasses import replace

import grpc
import pytest

from cluster import Recovery, Refused, TaskFailed
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from fusion.chaos.faults.kinds import FaultKind
from fusion.spec import GIB
from tests.support.sites.paired_sites import (
    EVERY_S,
    GROUP,
    SHOP,
    alarms,
    await_copy,
    group,
    group_at,
    last_recovery,
    ledgers,
    paired_sites,
    role,
    running,
    small_shop,
)
from tests.support.worlds.simulations import send, world_of

LATE = "site.copy-late"


def check_start(recovery: Recovery) -> None:
    """Check the order and the time of a start of the group."""
    first, second = recovery.steps
    assert first.vms == ["db"]
    assert first.answered_s <= second.started_s
    assert recovery.took_s <= recovery.bound_s


def test_a_group_goes_to_the_other_site_and_back_without_a_loss() -> None:
    clients = [{"vms": "db", "every": "1s"}, {"vms": "web-1", "every": "1s", "durability": "ram"}]
    with paired_sites(small_shop(clients=clients)) as (paris, lyon):
        for here, there in ((paris, lyon), (lyon, paris)):
            paris.run(3.0)
            check_start(group(paris).fail_over(to=there.name))
            assert (running(here), running(there)) == (set(), SHOP)
            assert (role(here), role(there)) == ("following", "serving")
            assert [client.lost for client in ledgers(paris)] == [0, 0]
        assert not [e for site in (paris, lyon) for e in site.events if e.kind == LATE]


def test_a_site_dies_and_returns() -> None:
    with paired_sites() as (paris, lyon):
        paris.run(10.0)
        age_s = group_at(lyon).age_s
        paris.fault("site_loss", "paris", duration=35.0)
        with pytest.raises(TaskFailed, match=r"paris is not responding.*--force"):
            group(paris).fail_over()

        check_start(group(paris).fail_over(force=True))
        for client in ledgers(paris):  # each sends an entry a second
            assert age_s - 1.0 <= client.lost <= age_s + 1.0 <= EVERY_S
        paris.run(35.0)
        paris.wait_until(lambda: role(paris) == "overtaken")
        assert (running(paris), running(lyon)) == (set(), SHOP)
        assert (alarms(paris), alarms(lyon)) == ({"site.overtaken"}, {LATE})
        with pytest.raises(Refused, match="which lyon took over by force"):
            paris.vms["db"].start()
        plain = pb.FailOverGroupRequest(group=GROUP)
        with pytest.raises(grpc.aio.AioRpcError, match="fail-back' discards them"):
            send(paris, SitesStub, "FailOverGroup", plain)

        lost = [client.lost for client in ledgers(paris)]
        check_start(group(paris).fail_back())
        assert (running(paris), running(lyon)) == (SHOP, set())
        assert [client.lost for client in ledgers(paris)] == lost
        await_copy(lyon)
        assert alarms(paris) == set()


def test_clients_get_no_answers_of_both_sites_after_force() -> None:
    with paired_sites() as (paris, lyon), paris.fault("site_partition", "lyon"):
        check_start(group(paris).fail_over(force=True))
        with paris.fault("gateway_crash"):
            lyon.fault("vrm_crash", duration=5.0)  # only paris claims the group for a time
        paris.run(10.0)
        assert running(paris) == running(lyon) == SHOP

        answers = list(world_of(paris).gateway.facts.answered())
        moved_s = min(at_s for _, _, at_s, elsewhere in answers if elsewhere)
        assert all(elsewhere for _, _, at_s, elsewhere in answers if at_s >= moved_s)
        copy_s = last_recovery(lyon).copy_s
        for client in ledgers(paris):
            later = [a for a in answers if a[0].name == client.name and a[2] > copy_s and not a[3]]
            assert client.lost == len(later) > 5


def test_only_changes_go_back_once_they_are_discarded() -> None:
    with paired_sites() as (paris, lyon):
        paris.run(120.0)
        await_copy(lyon)
        paris.run(1.0)
        of_an_interval = group(paris).copied_bytes
        with paris.fault("site_partition", "lyon"):
            check_start(group(paris).fail_over(force=True))
            paris.run(5.0)
        paris.wait_until(lambda: role(paris) == "overtaken")
        with paris.fault(
            "site_partition", "lyon"
        ):  # nothing is discarded for a fail-back that fails
            back = pb.FailOverGroupRequest(group=GROUP, discard=True)
            with pytest.raises(TaskFailed):
                paris.tasks[send(paris, SitesStub, "FailOverGroup", back).id].wait()
            assert role(paris) == "overtaken"
        group(paris).discard(at="paris")
        await_copy(paris)
        paris.run(1.0)
        assert 0 < group_at(lyon).copied_bytes < 3 * of_an_interval
        assert (running(paris), running(lyon)) == (set(), SHOP)
        assert alarms(lyon) == set()


def test_a_line_that_is_cut_for_an_hour_raises_an_alarm_and_then_carries_one_copy() -> None:
    groups = [{"name": GROUP, "vms": "db, web-*", "every": "5m"}]
    slow = small_shop(site_groups=groups, clients=[{"vms": "db", "every": "30s"}])
    slow = replace(slow, heartbeat_interval_s=10.0, tick_s=10.0, lease_s=90.0, renewal_s=30.0)
    with paired_sites(slow) as (paris, lyon):
        copy_s = paris.now - group(paris).age_s
        with paris.fault("site_partition", "lyon"):
            paris.run(3600.0)
            for site in (paris, lyon):
                (alarm,) = (event for event in site.events if event.kind == LATE)
                assert alarm.time_s == pytest.approx(copy_s + 300.0, abs=0.1)
                assert alarms(site) == {LATE}
            assert group_at(paris).reason == "lyon is not responding"
        await_copy(lyon)
        paris.run(120.0)
        assert group(paris).age_s >= 120.0
        assert group(paris).copied_bytes == pytest.approx(120 * slow.clients[0].size_bytes, 0.03)
        assert alarms(paris) == alarms(lyon) == set()


@pytest.mark.parametrize(("bandwidth", "late"), [("8Mbit/s", False), ("1500kbit/s", True)])
def test_copies_begin_early_enough_or_there_is_an_alarm(bandwidth: str, late: bool) -> None:
    clients = [{"vms": "db", "every": "1s", "size": "256KiB"}]  # 2.1 Mbit/s
    datacenter = small_shop(clients=clients, second_site={"name": "lyon", "bandwidth": bandwidth})
    with paired_sites(datacenter) as (paris, lyon):
        ages_s = []
        for _ in range(100):
            paris.run(1.0)
            ages_s.append(group_at(lyon).age_s)
        assert (max(ages_s) > EVERY_S) == late
        for site in (paris, lyon):
            assert any(event.kind == LATE for event in site.events) == late


def test_guests_pause_longer_if_there_would_be_no_copy_otherwise() -> None:
    with paired_sites() as (paris, lyon):
        paris.fault("slow_link", "san-1", latency=0.1, duration=40.0)
        paris.run(40.0)
        assert group_at(lyon).age_s < EVERY_S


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
        paris.fault("site_loss", "paris", duration=60.0)
        task = group(paris).fail_over(force=True, wait=False)
        paris.run(after_s)
        assert running(lyon) != SHOP
        (paris if kind is FaultKind.SITE_LOSS else lyon).fault(kind, target, duration=lasts_s)
        task.wait()
        paris.wait_until(lambda: running(lyon) == SHOP)
        paris.run(50.0)


def test_with_too_little_room_only_force_goes_on_and_keeps_the_order() -> None:
    datacenter = small_shop()
    second = datacenter.second_site
    host = second.datacenter.hosts[0]
    host = replace(host, memory_bytes=host.dom0.memory_bytes + 5 * GIB)
    second = replace(second, datacenter=replace(second.datacenter, hosts=(host,)))
    with paired_sites(replace(datacenter, second_site=second)) as (paris, lyon):
        with pytest.raises(
            TaskFailed,
            match=r"stays where it is, because at this site 1 of 3 VMs could not start \(web-2",
        ):
            group(paris).fail_over()
        assert running(paris) == SHOP

        with pytest.raises(
            TaskFailed, match=r"is active at this site, but 1 of 2 VMs did not start \(web-2"
        ):
            group(paris).fail_over(force=True)
        assert running(lyon) == {"db", "web-1"}
        assert "site.start" in alarms(lyon)

        lyon.vms["web-1"].stop()
        paris.wait_until(lambda: running(lyon) == {"db", "web-2"})
        paris.wait_until(lambda: "site.start" not in alarms(lyon))


def test_a_step_waits_until_clients_get_answers_unless_it_is_cancelled() -> None:
    with paired_sites() as (paris, lyon):
        lyon.fault("closed_port", "db", duration=25.0)
        group(paris).fail_over(wait=False)
        paris.wait_until(lambda: "db" in running(lyon))
        paris.run(8.0)
        assert running(lyon) == {"db"}

        (start,) = (task for task in lyon.tasks if task.kind == "site.start")
        start.cancel(wait=False)
        lyon.vms["web-1"].start()
        assert running(lyon) == {"db", "web-1"}
        assert role(paris) == "following"
