"""Power management: hosts go on standby while they are not needed, and come back in time."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.cli.terminal.automations import Automations
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.simulated.chaos import FaultRunner
from fusion.base import seeds
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.settings.balancing import Automation, BalancingSettings, PowerSettings
from fusion.spec import (
    GIB,
    Admission,
    AdmissionKind,
    ArraySpec,
    ClusterSpec,
    Constant,
    Datacenter,
    DatastoreSpec,
    Step,
)
from fusion.storage.pool_spec import PoolKind, PoolSpec
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.placement.balancing_world import Balanced, balanced
from tests.support.worlds.site import RUNNING

INTERVAL_S, BOOT_S, RISES_S = 30.0, 20.0, 350.0

#: Time by which hosts are on standby, if they are not needed.
ASLEEP_S = 250.0

OFF = common_pb2.HOST_STATE_POWERED_OFF


def quiet(busy: float = 90.0, **settings: object) -> Datacenter:
    """Return 5 hosts with 10 VMs that need one of them, and from ``RISES_S`` on most of them."""
    load = Step(((0.0, 15.0), (RISES_S, busy))) if busy else Constant(15.0)
    cluster = ClusterSpec(
        "production",
        balancing=BalancingSettings(Automation.AUTOMATIC, interval_s=INTERVAL_S),
        power=replace(PowerSettings(Automation.AUTOMATIC), **settings),  # type: ignore[arg-type]
        admission=Admission(AdmissionKind.SLOTS, tolerated_hosts=1),
    )
    vms = [replace(disk_vm(f"vm-{k}", gib=1), workload=load, vcpu_mhz=1500.0) for k in range(10)]
    facts = stored(vms, hosts=5, cluster=cluster)
    return replace(facts, hosts=tuple(replace(host, boot_s=BOOT_S) for host in facts.hosts))


def off(cluster: Balanced) -> list[str]:
    return sorted(name for name, state in cluster.place.host_states().items() if state == OFF)


def standby(cluster: Balanced) -> list[str]:
    return sorted(host.host for host in cluster.state().hosts if host.standby)


def asleep(**settings: object) -> tuple[Datacenter, float]:
    """Return the datacenter, and a time by which hosts are on standby."""
    return quiet(**settings), RISES_S - 50.0  # type: ignore[arg-type]


def test_hosts_sleep_while_the_load_is_low_and_wake_as_it_rises() -> None:
    datacenter, until_s = asleep()
    with balanced(datacenter) as cluster:
        cluster.place.wait(until_s)
        sleeping = standby(cluster)
        assert len(sleeping) >= 2
        assert sleeping == off(cluster)
        assert not set(cluster.hosts().values()) & set(sleeping)
        cluster.place.wait(RISES_S + 10 * INTERVAL_S + BOOT_S - cluster.place.world.loop.now_s)
        assert len(standby(cluster)) < len(sleeping)
        reasons = {each.reason for each in cluster.recommendations()}
        assert {"underload", "demand"} <= reasons
        cluster.place.settle()


def test_a_jump_of_the_load_is_answered_before_the_next_interval() -> None:
    datacenter, until_s = asleep()
    with balanced(datacenter) as cluster:
        cluster.place.wait(until_s)
        cluster.place.wait(RISES_S - cluster.place.world.loop.now_s)
        planned_s = cluster.state().next_s
        assert planned_s > RISES_S + INTERVAL_S / 2
        cluster.place.until(lambda: recommended(cluster, "power-on"), "hosts to be woken")
        woken = recommended(cluster, "power-on")
        assert woken[0].created_s < planned_s
        cluster.place.until(cluster.settled, "the hosts to be on")
        on_s = max(each.ended_s for each in woken)
        cluster.place.wait(INTERVAL_S / 5)  # they get VMs at once
        assert {each.host for each in woken} <= {
            each.destination for each in cluster.recommendations() if each.created_s >= on_s
        }


def test_hosts_stay_on_until_the_load_is_known_for_four_intervals() -> None:
    with balanced(quiet(busy=0.0)) as cluster:
        world = cluster.place.world
        cluster.place.wait(3.5 * INTERVAL_S)
        assert recommended(cluster, "power-off") == []
        crash = Fault(FaultKind.VRM_CRASH, world.loop.now_s + 0.1, 5.0, ("vrm",))
        world.spawn(FaultRunner(world, [crash]).run())
        cluster.place.wait(4 * INTERVAL_S)  # the new VRM has no samples
        assert recommended(cluster, "power-off") == []
        cluster.place.wait(2 * INTERVAL_S)
        assert recommended(cluster, "power-off")


def test_hosts_sleep_in_a_cluster_that_is_not_balanced() -> None:
    datacenter = Automations(balancing=Automation.OFF).apply_to(quiet(busy=0.0))
    with balanced(datacenter) as cluster:
        cluster.place.wait(ASLEEP_S)
        assert len(standby(cluster)) >= 2
        assert {each.reason for each in cluster.recommendations()} == {"underload"}


def test_the_least_number_of_hosts_and_room_for_failures_stay() -> None:
    with balanced(quiet(busy=0.0, least_hosts=4)) as cluster:
        cluster.place.wait(ASLEEP_S)
        assert len(off(cluster)) == 1
    with balanced(quiet(busy=0.0)) as cluster:
        cluster.place.wait(ASLEEP_S)
        assert len(off(cluster)) <= 3  # one host for the VMs, and one for its failure


def test_a_host_that_an_operator_switched_off_is_not_woken() -> None:
    with balanced(quiet(least_hosts=3)) as cluster:
        order = vrm_pb2.PowerHostOrder(
            host="cna-05", action=vrm_pb2.POWER_ACTION_OFF, vms=vrm_pb2.VMS_OF_HOST_MIGRATE
        )
        cluster.place.order(lambda: cluster.place.vrm.PowerHost(order))
        cluster.place.wait(RISES_S + 15 * INTERVAL_S)
        assert off(cluster) == ["cna-05"]


def test_manual_power_management_recommends_and_waits() -> None:
    with balanced(quiet(busy=0.0, automation=Automation.MANUAL)) as cluster:
        cluster.place.wait(ASLEEP_S)
        assert off(cluster) == []
        waiting = cluster.recommendations(open_only=True)
        switches = [each for each in waiting if each.action == "power-off"]
        assert switches
        cluster.apply(switches[0].number)
        cluster.place.until(cluster.settled, "the host to be off")
        assert off(cluster) == [switches[0].host]


@pytest.mark.seeds(1)
@pytest.mark.parametrize("kind", [FaultKind.VRM_CRASH, FaultKind.HOST_CRASH])
def test_a_failure_at_night_finds_room(seed: int, kind: FaultKind) -> None:
    """VMs of a lost host restart, also if hosts have to be woken for them."""
    datacenter, until_s = asleep(busy=0.0)
    with balanced(datacenter, seed) as cluster:
        cluster.place.wait(until_s)
        sleeping = standby(cluster)
        assert sleeping
        busy = sorted(set(cluster.hosts().values()))
        world = cluster.place.world
        target = "vrm" if kind is FaultKind.VRM_CRASH else busy[0]
        at_s = world.loop.now_s + seeds.generator(seed, "failure").uniform(0.0, 10.0)
        faults = [Fault(kind, at_s, 30.0, (target,))]
        world.spawn(FaultRunner(world, faults).run())
        cluster.place.wait(50.0)
        cluster.place.settle()


def test_no_host_is_to_be_switched_off_while_a_vm_waits_for_a_restart() -> None:
    plain = quiet(busy=0.0)
    pinned, *others = plain.vms
    pinned = replace(pinned, spec=replace(pinned.spec, pinned_to="cna-01"))
    with balanced(replace(plain, vms=(pinned, *others))) as cluster:
        cluster.place.world.kill_host("cna-01")
        cluster.place.wait(10 * INTERVAL_S)
        assert cluster.place.vms()["vm-0"].state != RUNNING
        assert recommended(cluster, "power-off") == []


def test_no_host_is_switched_off_while_another_is_silent() -> None:
    """The VRM cannot tell yet whether VMs will need the room."""
    with balanced(quiet(busy=0.0)) as cluster:
        world = cluster.place.world
        apart = Fault(
            FaultKind.PARTITION,
            world.loop.now_s + 1.0,
            ASLEEP_S + 10.0,
            ("cna-01",),
            LinkCut(peers=("vrm",)),
        )
        world.spawn(FaultRunner(world, [apart]).run())
        cluster.place.wait(ASLEEP_S)
        assert recommended(cluster, "power-off") == []
        cluster.place.wait(3 * INTERVAL_S)
        assert recommended(cluster, "power-off")


def recommended(cluster: Balanced, action: str) -> list[pb.Recommendation]:
    return [each for each in cluster.recommendations() if each.action == action]


def test_another_host_is_woken_where_one_does_not_boot() -> None:
    with balanced(quiet()) as cluster:
        cluster.place.wait(RISES_S)
        world = cluster.place.world
        cluster.place.until(lambda: recommended(cluster, "power-on"), "a host to be woken")
        first = recommended(cluster, "power-on")[0].host
        world.kill_host(first)
        cluster.place.wait(10 * INTERVAL_S)
        woken = [each.host for each in recommended(cluster, "power-on") if each.state == "done"]
        assert woken
        assert first not in woken[:1]
        cluster.place.settle()


def test_hosts_of_a_pool_stay_on() -> None:
    datacenter = quiet()
    hosts = tuple(host.name for host in datacenter.hosts[2:])
    pool = PoolSpec(PoolKind.CEPH, hosts, GIB, copies=3, minimum=2, monitors=hosts)
    role = ArraySpec("tank", (DatastoreSpec("tank", pool.capacity_bytes, pool=pool),))
    with balanced(replace(datacenter, arrays=(*datacenter.arrays, role))) as cluster:
        cluster.place.wait(ASLEEP_S)
        assert off(cluster) == [host.name for host in datacenter.hosts[:2]]
        assert "stay on for pool tank" in str(cluster.state())
