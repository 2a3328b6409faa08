"""Waits of clients while members of guest clusters fail, move and take over."""

import asyncio
from dataclasses import replace

import grpc
import pytest

from cluster.roles.gateway.member_calls import AGAIN_S
from cluster.roles.vrm.alarms.alarm_log import AlarmLog
from cluster.roles.vrm.volumes.sharing import SharedVolumes
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1 import volumes_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.parties import ARBITER, GATEWAY, VRM
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import DatastoreFill, LinkCut, LinkImpairment
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.guest_clusters import (
    VM,
    Clustered,
    cluster_trial,
    clustered,
    datacenter_of,
    formed,
)
from tests.support.worlds.site import Site, site

MODES = ["failover", "together"]

#: A sign of life is due after 1 s, and then overdue for 5 s.
TAKEOVER = pytest.approx(6.0, abs=1.0)
#: Interval of the client, and a little for one more call.
NO_WAIT_S = 0.6

ARRAY = "san-1"


def order(there, method, vm, **fields):
    call = getattr(there.site.vrm, method)
    kind = vrm_pb2.MigrateVmOrder if method == "MigrateVm" else vrm_pb2.VmOrder
    there.site.order(lambda: call(kind(vm=vm, **fields)))


def cut(there, lasts_s, vm, *peers):
    there.strike(FaultKind.PARTITION, lasts_s, there.host(vm), parameters=LinkCut(peers=peers))


def alarms(there):
    log = there.world.vrm_facts.part(AlarmLog)
    kinds = "no-active", "no-writes", "no-standby"
    return [kind for kind in kinds if log.active(f"guest-cluster.{kind}")]


def test_members_start_apart_with_the_first_one_active():
    with formed(clustered(members=3, clusters=[{"name": "c", "placement": "pack"}])) as there:
        assert there.roles() == {"db-1": "active", "db-2": "standby", "db-3": "standby"}
        assert len({there.host(vm) for vm in there.roles()}) == 3
        assert there.clusters()[0].takeovers == 0


def test_no_member_starts_before_it_has_the_volume():
    with SimulatedWorld(clustered(), 1) as world:
        there = Clustered(Site(world))
        attaches = asyncio.Event()

        def held(provide):
            async def later(*arguments):
                await attaches.wait()
                await provide(*arguments)

            return later

        with replaced(SharedVolumes, "provide", held):
            world.launch()
            there.site.wait(20.0)
            with pytest.raises(grpc.aio.AioRpcError, match="doesn't have the volume of guest"):
                order(there, "StartVm", "db-1")
            attaches.set()
            there.check_recovered()


def test_members_share_a_host_if_there_is_no_other():
    host = {"name": "cna-1", "cores": 8, "mhz": 2600, "memory": "64GiB"}
    with formed(clustered("together", hosts=[host])) as there:
        there.check_recovered()


# The table of failures


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.seeds(1)
def test_the_host_dies(mode, seed):
    with formed(clustered(mode), seed) as there:
        there.strike(FaultKind.HOST_CRASH, 60.0, there.host("db-1"))
        there.site.wait(10.0)
        assert there.waited_s() == TAKEOVER
        there.check_recovered()
        again = "standby" if mode == "failover" else "active"
        assert there.roles() == {"db-1": again, "db-2": "active"}
        assert there.clusters()[0].takeovers == len(there.events("guest-cluster.takeover")) == 1
        there.site.wait(3.0)
        assert alarms(there) == []
        assert "has no standby" in there.events("guest-cluster.no-standby")[0]
        assert there.events("guest-cluster.no-active") == []


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.seeds(1)
def test_the_host_hangs_and_its_late_write_is_refused(mode, seed):
    with formed(clustered(mode, storage={"lease": "30s"}), seed) as there:
        host = there.host("db-1")
        there.strike(FaultKind.HOST_HANG, 9.0, host)
        there.site.wait(14.0)
        assert there.waited_s() == TAKEOVER
        [refused] = there.events("guest-cluster.refused")
        assert "db-1" in refused
        assert mode == "together" or "had a write refused" in refused
        there.check_recovered()
        assert there.host("db-1") == host
        assert mode == "together" or there.roles()["db-1"] == "standby"


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.seeds(1)
def test_the_host_loses_the_storage(mode, seed):
    with formed(clustered(mode), seed) as there:
        cut(there, 15.0, "db-1", ARRAY)
        there.site.wait(14.0)
        # Where all write, it may still give up its turn.
        assert there.waited_s() == TAKEOVER or (mode == "together" and there.waited_s() < 1.0)
        assert there.site.vms()["db-1"].held
        there.check_recovered()
        assert mode == "together" or there.roles() == {"db-1": "standby", "db-2": "active"}


def test_the_host_loses_only_its_clients():
    with formed(clustered()) as there:
        cut(there, 15.0, "db-1", GATEWAY)
        there.site.wait(20.0)
        assert there.waited_s() == pytest.approx(15.0, abs=1.0)
        assert there.roles() == {"db-1": "active", "db-2": "standby"}
        there.check_recovered()


@pytest.mark.seeds(1)
def test_an_isolated_host_stops_the_active_member(seed):
    with formed(clustered(clusters=[{"name": "c", "isolation_response": "stop"}]), seed) as there:
        host = there.host("db-1")
        agent, number = there.world.agent(host), 1
        others = [each.name for each in there.world.datacenter.hosts if each.name != host]
        cut(there, 40.0, "db-1", GATEWAY, VRM, ARBITER, *others)
        while agent.members.working():
            there.site.wait(0.05)
        stopped_s = there.world.loop.now_s
        there.site.wait(10.0)
        [(_, answered_s)] = there.waits()
        assert answered_s - stopped_s == TAKEOVER
        assert not agent.has(host, number)
        there.check_recovered()


@pytest.mark.parametrize("mode", MODES)
def test_the_host_loses_the_vrm(mode):
    with formed(clustered(mode)) as there:
        cut(there, 25.0, "db-1", VRM)
        there.site.wait(20.0)
        assert there.roles()["db-1"] == "active"
        assert alarms(there) == []
        there.check_recovered()
        assert there.waited_s() < NO_WAIT_S
        assert there.clusters()[0].takeovers == 0


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(
    ("kind", "lasts_s"),
    [
        (FaultKind.ARRAY_CRASH, 20.0),
        (FaultKind.ARRAY_CRASH, 0.2),
        (FaultKind.ARRAY_CRASH, 7.0),
        (FaultKind.ARRAY_HANG, 12.0),
        (FaultKind.ARRAY_NODE_CRASH, 15.0),
        (FaultKind.ARRAY_NODE_HANG, 15.0),
    ],
)
def test_nobody_takes_over_because_the_array_is_away(mode, kind, lasts_s):
    paired = "node" in kind
    datacenter = datacenter_of(
        guest_clusters=[{"name": "orders", "vms": "db-{}", "mode": mode, "takeover": "1s"}],
        storage={"standby": paired},
    )
    with formed(datacenter) as there:
        there.strike(kind, lasts_s, f"{ARRAY}-a" if paired else ARRAY)
        there.site.wait(lasts_s + 10.0)
        there.check_recovered()
        assert there.clusters()[0].takeovers == 0
        assert there.events("guest-cluster.refused") == []


def test_clients_do_not_wait_for_a_member_without_the_turn():
    with formed(clustered("together")) as there:
        there.strike(FaultKind.HOST_HANG, 30.0, there.host("db-2"))
        there.site.wait(8.0)
        assert there.waited_s() < 1.0
        assert there.clusters()[0].takeovers == 1


# More than one failure


@pytest.mark.parametrize("mode", MODES)
def test_a_takeover_needs_no_vrm(mode):
    with formed(clustered(mode)) as there:
        host = there.host("db-1")
        there.strike(FaultKind.VRM_CRASH, 15.0, VRM)
        there.strike(FaultKind.HOST_CRASH, 60.0, host)
        there.site.wait(16.0)
        assert there.waited_s() == TAKEOVER
        there.site.until(there.site.vms, "the VRM")
        there.check_recovered()


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("after_s", [3.0, 6.1, 6.4])
def test_a_second_host_dies_during_a_takeover(mode, after_s):
    with formed(clustered(mode, members=3)) as there:
        first, second = there.host("db-1"), there.host("db-2")
        there.strike(FaultKind.HOST_CRASH, 60.0, first)
        there.site.wait(after_s)
        there.strike(FaultKind.HOST_CRASH, 60.0, second)
        there.site.wait(8.0)
        assert there.roles()["db-3"] == "active"
        assert 5.0 <= there.waited_s() <= after_s + 7.0
        there.check_recovered()


def test_the_array_restarts_during_a_takeover():
    with formed(clustered()) as there:
        there.strike(FaultKind.HOST_HANG, 30.0, there.host("db-1"))
        there.site.wait(5.0)
        there.strike(FaultKind.ARRAY_CRASH, 2.0, ARRAY)
        there.site.wait(14.0)
        assert there.roles()["db-2"] == "active"
        there.check_recovered()


def test_members_that_do_not_reach_each_other_evict_one_once():
    with formed(clustered("together")) as there:
        cut(there, 25.0, "db-1", there.host("db-2"))
        there.site.wait(24.0)
        assert there.waited_s() < 7.0
        assert sorted(there.roles().values()) == ["active", "joining"]
        there.check_recovered()
        assert there.clusters()[0].takeovers == 1


def test_a_guest_that_hangs_is_replaced():
    with formed(clustered()) as there:
        there.world.agent(there.host("db-1")).hang_guest(there.host("db-1"), 1)
        there.site.wait(8.0)
        assert there.waited_s() == TAKEOVER
        there.check_recovered()


def clusters_with_the_turn_beside(there, host):
    """Return the guest clusters in which a member on another host has the turn to write."""
    others = (it.name for it in there.world.datacenter.hosts if it.name != host)
    members = (member for name in others for member in there.world.agent(name).members.working())
    return {it.guest.cluster.name for it in members if it._turns.granted_by is not None}


@pytest.mark.parametrize("count", [4, 20])
def test_many_guest_clusters_lose_a_host(count):
    datacenter = datacenter_of(
        vms=[{"name": f"db{k}-{{}}", "count": 2 + k % 2, **VM} for k in range(count)],
        guest_clusters=[
            {"name": f"c{k}", "vms": f"db{k}-{{}}", "mode": MODES[k // 2 % 2]} for k in range(count)
        ],
        clients=[{"guest_cluster": f"c{k}", "every": "500ms"} for k in range(count)],
        hosts_per_actor=1,
    )
    with formed(datacenter) as there:
        host = there.host("db0-1")
        clusters = there.clusters()
        there.site.wait(0.1)  # so that no turn is being handed over
        with_turn = clusters_with_the_turn_beside(there, host)
        there.strike(FaultKind.HOST_CRASH, 60.0, host)
        there.site.wait(9.0)
        for cluster, (from_s, to_s) in zip(clusters, there.waits(), strict=True):
            is_struck = any(it.host == host and it.role == "active" for it in cluster.members)
            if not is_struck:
                assert to_s - from_s == pytest.approx(0.5, abs=0.1)
            elif len(cluster.members) == 2 and cluster.name in with_turn:
                # The survivor keeps its turn, so the client only has to call it too.
                assert to_s - from_s <= 0.5 + AGAIN_S + 0.1
            else:
                assert to_s - from_s == TAKEOVER
        there.check_recovered()


# Operators


def test_a_switch_takes_no_time():
    with formed(clustered(members=3)) as there:
        for to, active in (("", "db-2"), ("", "db-3"), ("db-2", "db-2")):
            after = there.switch(to)
            assert [member.vm for member in after.members if member.role == "active"] == [active]
            there.site.wait(2.0)
        assert there.waited_s() < NO_WAIT_S
        assert there.clusters()[0].takeovers == 3
        there.check_recovered()
        assert there.events("guest-cluster.no-standby") == []


def test_a_switch_waits_for_a_slow_array():
    with formed(clustered()) as there:
        slow = LinkImpairment(peers=(ARRAY,), latency_s=0.05)
        there.strike(FaultKind.SLOW_LINK, 5.0, there.host("db-2"), parameters=slow)
        there.site.wait(0.5)
        assert there.switch().takeovers == 1


@pytest.mark.parametrize(
    ("mode", "name", "to", "sentence"),
    [
        ("failover", "order", "", "guest cluster 'order' not found"),
        ("failover", "orders", "db-1", "db-1 is active, and only a standby can take over"),
        ("failover", "orders", "web", "member 'web' not found in orders"),
        ("together", "orders", "", "all members of orders are active"),
    ],
)
def test_switches_that_are_refused(mode, name, to, sentence):
    with formed(clustered(mode)) as there:

        async def refusal():
            request = there.stub.SwitchGuestCluster
            try:
                await request(pb.SwitchGuestClusterRequest(name=name, to=to))
            except grpc.aio.AioRpcError as failure:
                return failure.details()

        assert sentence in there.world.run(refusal())
        assert there.clusters()[0].takeovers == 0


@pytest.mark.parametrize("mode", MODES)
def test_members_migrate_with_their_memory(mode):
    clients = [{"guest_cluster": "orders", "every": "20ms"}]
    with formed(clustered(mode, clients=clients)) as there:
        for vm in ("db-1", "db-2"):
            order(there, "MigrateVm", vm)
        there.site.wait(1.0)
        assert there.waited_s() < 0.5
        assert there.clusters()[0].takeovers == 0
        assert len(there.events("guest-cluster.active")) == (2 if mode == "together" else 1)
        there.check_recovered()


def test_a_hibernated_member_wakes_as_a_standby():
    with formed(clustered()) as there:
        order(there, "HibernateVm", "db-1")
        there.site.wait(8.0)
        assert there.waited_s() == TAKEOVER
        assert there.roles() == {"db-1": "down", "db-2": "active"}
        order(there, "WakeVm", "db-1")
        there.check_recovered()
        assert there.roles() == {"db-1": "standby", "db-2": "active"}


def test_all_members_write_and_clients_share_the_turns():
    clients = [{"guest_cluster": "orders", "every": "50ms", "name": f"c{k}"} for k in range(3)]
    with formed(clustered("together", members=3, clients=clients)) as there:
        there.site.wait(1.0)
        assert there.waited_s() < 0.1
        assert {one.vm_number for one in there.world.gateway.facts.acknowledged()} == {1, 2, 3}
        there.check_recovered()


def test_entries_wait_for_the_limits_of_the_volume_and_signs_do_not():
    clients = [{"guest_cluster": "orders", "every": "50ms"}]
    with formed(clustered(clients=clients)) as there:
        volumes = VolumesStub(there.site.channel)
        limits = volumes_pb2.LimitVolumeOrder(volume="orders", qos={"write_iops": 2})
        there.site.order(lambda: volumes.LimitVolume(limits))
        facts = there.world.gateway.facts
        since = facts.position
        there.site.wait(10.0)
        assert len([*facts.acknowledged(since)]) == pytest.approx(20, abs=2)
        assert there.clusters()[0].takeovers == 0


def test_a_member_without_the_volume_is_down_until_it_has_it_again():
    with formed(clustered()) as there:
        volumes, which = VolumesStub(there.site.channel), {"volume": "orders", "vm": "db-2"}
        there.site.order(lambda: volumes.DetachVolume(volumes_pb2.DetachVolumeOrder(**which)))
        assert there.roles() == {"db-1": "active", "db-2": "down"}
        there.site.order(lambda: volumes.AttachVolume(volumes_pb2.AttachVolumeOrder(**which)))
        there.check_recovered()
        assert there.switch().takeovers == 1
        assert there.waited_s() < NO_WAIT_S


@pytest.mark.parametrize("mode", MODES)
def test_nobody_takes_over_because_the_datastore_is_full(mode):
    with formed(clustered(mode)) as there:
        there.strike(FaultKind.FULL_DATASTORE, 10.0, "ds-1", parameters=DatastoreFill())
        there.site.wait(14.0)
        assert 9.0 <= there.waited_s() <= 13.0  # its frozen members continue at their next renewal
        there.check_recovered()
        assert there.clusters()[0].takeovers == 0


@pytest.mark.parametrize("mode", MODES)
def test_state_and_alarm_tell_that_no_entries_are_taken(mode):
    with formed(clustered(mode)) as there:
        there.strike(FaultKind.FULL_DATASTORE, 12.0, "ds-1", parameters=DatastoreFill())
        there.site.wait(10.0)
        assert (there.clusters()[0].state, alarms(there)) == ("no-writes", ["no-writes"])
        assert "datastore is full" in there.events("guest-cluster.no-writes")[0]
        there.site.wait(8.0)
        assert (there.clusters()[0].state, alarms(there)) == ("redundant", [])


def test_a_cluster_whose_entries_do_not_fit_into_its_volume_takes_none():
    datacenter = clustered()
    clients = tuple(replace(each, size_bytes=1 << 50) for each in datacenter.clients)
    with site(replace(datacenter, clients=clients)) as here:
        there = Clustered(here)
        here.until(lambda: there.clusters()[0].state == "no-writes", "the state")


def test_an_alarm_lasts_until_a_member_is_active_again():
    with formed(clustered()) as there:
        for vm in ("db-1", "db-2"):
            order(there, "StopVm", vm)
        there.site.wait(12.0)
        assert alarms(there) == ["no-active"]
        there.strike(FaultKind.VRM_CRASH, 1.0, VRM)
        there.site.wait(6.0)
        order(there, "StartVm", "db-2")
        there.site.wait(10.0)
        assert alarms(there) == ["no-standby"]
        assert there.lost() == 0


def test_a_standby_takes_over_from_a_member_that_was_deleted():
    with formed(clustered()) as there:
        order(there, "StopVm", "db-1")
        order(there, "DeleteVm", "db-1")
        there.site.wait(8.0)
        assert there.roles() == {"db-1": "down", "db-2": "active"}
        assert there.lost() == 0


@pytest.mark.seeds(1)
def test_random_faults_and_orders(seed, is_listed):
    trial = cluster_trial(seed)
    assert trial.found == ""
    if is_listed:
        assert trial.attempts > 100
