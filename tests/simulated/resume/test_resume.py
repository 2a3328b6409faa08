"""A resume brings back what a datacenter had, and is no failover."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from typing import NamedTuple

import pytest

from cluster.roles.resume import pairs, preparation
from cluster.roles.vrm.resume.procedure import KIND, RESUMED
from cluster.rpc.v1 import common_pb2, services_pb2, snapshots_pb2, vrm_pb2
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.simulated.world.saved_states import WorldState
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.ports import PortMistake
from fusion.errors import Refused
from fusion.spec import Datacenter
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.guest_clusters import VM, datacenter_of
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.worlds.resume_trial import (
    complaints,
    create,
    events_since_resume,
    operated,
    places,
    resumed,
    resuming,
    varied_datacenter,
    verified_clients,
    wait_for_resume,
)
from tests.support.worlds.site import RUNNING, SUCCEEDED, Site, site
from tests.support.worlds.trial import small_datacenter, stored_datacenter

STOPPED = common_pb2.VM_STATE_STOPPED


class Saved(NamedTuple):
    """A state, with what operators saw at its instant."""

    state: WorldState
    places: dict[str, tuple[int, str]]
    hosts: dict[str, int]
    epochs: dict[str, int]
    standby: str
    failed: list[int]
    longest_gaps_s: list[float]
    lost_s: float


def standby_of(there: Site) -> str:
    (pair,) = there.world.vrm_facts.pairs()
    return pair.standby.name if pair.vm.protected else ""


def service_of(there: Site) -> services_pb2.Service:
    request = services_pb2.ListServicesRequest()
    return there.ask(lambda: ServicesStub(there.channel).ListServices(request)).services[0]


def failovers(there: Site) -> list[str]:
    return [each.vm.name for each in there.world.vrm_facts.failovers()]


def all_started() -> Datacenter:
    datacenter = stored_datacenter()
    return replace(datacenter, vms=tuple(replace(vm, start=True) for vm in datacenter.vms))


@cache
def saved() -> Saved:
    with operated(varied_datacenter()) as there:
        clients = verified_clients(there)
        return Saved(
            WorldState.of(there.world),
            places(there),
            there.host_states(),
            {name: vm.epoch for name, vm in there.vms().items()},
            standby_of(there),
            [client.failed for client in clients],
            [client.longest_gap_s for client in clients],
            service_of(there).lost_s,
        )


def test_a_host_that_was_off_takes_its_time_to_boot() -> None:
    with resumed(saved().state) as there:
        on = vrm_pb2.PowerHostOrder(host="cna-5", action=vrm_pb2.POWER_ACTION_ON)
        there.ask(lambda: there.vrm.PowerHost(on))
        there.wait(5.0)
        assert there.host_states()["cna-5"] == common_pb2.HOST_STATE_BOOTING


def test_everything_is_as_before() -> None:
    before = saved()
    with resumed(before.state) as there:
        assert 0 < there.world.loop.now_s - before.state.moment.at_s < 10  # hosts boot for minutes
        assert (places(there), there.host_states()) == (before.places, before.hosts)
        assert all(vm.epoch > before.epochs[name] for name, vm in there.vms().items() if vm.host)
        there.wait(40.0)
        assert (complaints(there), failovers(there)) == ([], [])
        assert [event.kind for event in there.events()].count(RESUMED) == 1
        assert [task.status for task in there.tasks() if task.kind == KIND] == [SUCCEEDED]
        assert standby_of(there) == before.standby != ""
        service = service_of(there)
        assert (service.state, service.lost_s) == (services_pb2.SERVICE_STATE_UP, before.lost_s)
        clients = verified_clients(there)
        assert [client.failed for client in clients] == before.failed
        assert [c.longest_gap_s for c in clients] == pytest.approx(before.longest_gaps_s, abs=0.5)
        assert all(client.verified and not client.lost_durable for client in clients)
        assert there.finish(settled=True) == []


def test_memory_on_arrays_is_kept() -> None:
    with resumed(saved().state) as there:
        there.order(lambda: there.vrm.WakeVm(vrm_pb2.VmOrder(vm="asleep")))
        snapshot = snapshots_pb2.SnapshotOrder(vm="web-1", name="first")
        there.order(lambda: there.vrm.StopVm(vrm_pb2.VmOrder(vm="web-1")))
        there.order(lambda: VmSnapshotsStub(there.channel).RestoreSnapshot(snapshot))
        assert there.vms()["asleep"].state == there.vms()["web-1"].state == RUNNING
        assert there.found == []


def test_two_resumes_of_one_state_are_alike() -> None:
    digests = []
    for _ in range(2):
        with resumed(saved().state) as there:
            digests.append(there.world.trace.digest)
    assert digests[0] == digests[1]


@pytest.mark.parametrize("after_s", [0.0, 0.5, 1.6, 2.5, 4.0, 8.0])
def test_a_resume_can_be_resumed_at_any_instant(after_s: float) -> None:
    with resuming(saved().state) as there:
        there.wait(after_s)
        state = WorldState.of(there.world)
    with resumed(state) as there:
        assert (places(there), there.host_states()) == (saved().places, saved().hosts)
        assert (complaints(there), failovers(there), there.found) == ([], [], [])


@pytest.mark.parametrize("after_s", [0.5, 1.6, 2.01, 2.5, 4.0])
def test_a_resume_outlasts_a_crash_of_the_vrm(after_s: float) -> None:
    with resuming(saved().state) as there:
        there.wait(after_s)
        there.world.kill_vrm()
        there.wait(1.0)
        there.world.run(there.world.start_vrm())
        wait_for_resume(there)
        there.until(lambda: places(there) == saved().places, "the reports of all hosts")
        assert (complaints(there), failovers(there), there.found) == (["vrm.restarted"], [], [])


def test_vms_of_a_host_that_does_not_come_back_start_elsewhere() -> None:
    _, host = saved().places["plain"]
    with resuming(saved().state) as there:
        there.wait(0.5)
        there.world.kill_host(host)
        wait_for_resume(there)
        states = {name: state for name, (state, _) in saved().places.items()}
        assert {name: state for name, (state, _) in places(there).items()} == states
        assert there.vms()["plain"].host not in ("", host)
        assert (failovers(there), there.found) == ([], [])


def test_vms_wait_for_their_array_and_then_return() -> None:
    with resuming(saved().state) as there:
        there.wait(0.5)
        (array,) = there.world.arrays
        there.world.kill_array(array)
        there.wait(40.0)
        there.world.run(there.world.start_array(array))
        wait_for_resume(there)
        assert places(there) == saved().places
        assert (failovers(there), there.found) == ([], [])


def test_an_order_during_a_resume_waits_for_it() -> None:
    with resuming(saved().state) as there:
        there.wait(0.5)
        there.order(lambda: there.vrm.StartVm(vrm_pb2.VmOrder(vm="stopped")))
        wait_for_resume(there)
        assert places(there) | {"stopped": (STOPPED, "")} == saved().places


def test_a_migration_ends_at_either_host_at_any_of_its_instants() -> None:
    with site(all_started()) as there:
        source = there.vms()["v-02"].host
        task = there.ask(lambda: there.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm="v-02")))
        states = []
        while not there.world.vrm_facts.migrations()[0].ended:
            states.append(WorldState.of(there.world))
            there.wait(0.02 if len(states) > 3 else 0.0005)
        destination = there.vms()["v-02"].host
    for state in (*states[:2], states[len(states) // 2], *states[-2:]):
        with resumed(state) as there:
            moved = there.end(task).status == SUCCEEDED
            assert places(there)["v-02"] == (RUNNING, destination if moved else source)
            assert (failovers(there), there.finish(settled=True)) == ([], [])


def test_a_failover_under_way_goes_on_and_its_host_returns() -> None:
    with site(all_started()) as there:
        host = there.vms()["v-02"].host
        there.world.kill_host(host)
        there.until(lambda: failovers(there), "a failover")
        lost, state = failovers(there), WorldState.of(there.world)
    with resumed(state) as there:
        there.settle()
        assert (failovers(there), there.finish(settled=True)) == (lost, [])
        assert set(there.host_states().values()) == {common_pb2.HOST_STATE_NORMAL}
        assert "vm.halted" not in complaints(there)


def test_vms_that_were_to_shut_down_with_their_host_stay_stopped() -> None:
    with site(all_started()) as there:
        host = there.vms()["v-02"].host
        before = places(there)
        action, vms = vrm_pb2.POWER_ACTION_OFF, vrm_pb2.VMS_OF_HOST_SHUT_DOWN
        order = vrm_pb2.PowerHostOrder(host=host, action=action, vms=vms)
        task = there.ask(lambda: there.vrm.PowerHost(order))
        state = WorldState.of(there.world)
    with resumed(state) as there:
        assert there.end(task).status == SUCCEEDED
        expected = {vm: (STOPPED, "") if at[1] == host else at for vm, at in before.items()}
        assert (places(there), there.found) == (expected, [])


def test_a_client_wakes_its_hibernated_vm_after_a_resume() -> None:
    desk = {"name": "desk", "hibernation": {"idle": "10m", "wake_on_request": "always"}, **VM}
    clients = [{"vms": "desk", "every": "20s", "time_limit": "15s"}]
    with site(datacenter_of(vms=[desk], clients=clients, guest_clusters=[])) as there:
        there.order(lambda: there.vrm.HibernateVm(vrm_pb2.VmOrder(vm="desk")))
        state = WorldState.of(there.world)
    with resumed(state) as there:
        there.wait(25.0)
        assert (there.vms()["desk"].state, there.found) == (RUNNING, [])


def test_tiers_that_boot_one_after_the_other_are_no_outage_also_for_the_next_vrm() -> None:
    tiers = datacenter_of(
        vms=[{"name": "web", **VM}, {"name": "db", **VM, "boot": "20s"}],
        traffic=[{"name": "sql", "from": "web", "to": "db", "port": 5432, "every": "1s"}],
        clients=[{"vms": "web", "every": "1s"}],
        services=[{"name": "shop", "needs": [{"any": "web"}, {"any": "db", "over": "sql"}]}],
        guest_clusters=[],
    )
    with site(tiers) as there:
        there.wait(15.0)
        before, state = service_of(there), WorldState.of(there.world)
    with resumed(state) as there:
        there.wait(15.0)
        there.world.kill_vrm()
        there.world.run(there.world.start_vrm())
        there.wait(15.0)
        after = service_of(there)
        assert (after.state, after.lost_s) == (services_pb2.SERVICE_STATE_UP, before.lost_s)
        assert complaints(there) == ["vrm.restarted"]


def test_faults_are_not_kept() -> None:
    with site(web_datacenter()) as there:
        vm = next(iter(there.vms()))
        there.world.vrm_facts.network.mistakes.replace({vm: PortMistake(closed=True)})
        state = WorldState.of(there.world)
    with resumed(state) as there:
        assert there.world.vrm_facts.network.mistakes.by_vm == {}


def test_vms_without_volumes_return_too() -> None:
    plain = small_datacenter(vms=4, hosts_per_actor=2)
    with site(plain) as there:
        before, state = places(there), WorldState.of(there.world)
    with resumed(state) as there:
        assert (places(there), complaints(there), there.found) == (before, [], [])


# --- pairs


@cache
def after_takeovers() -> WorldState:
    """Return the state of both pairs, whose second nodes have gone on alone."""
    datacenter = varied_datacenter(vrm={"standby": True}, storage={"standby": True})
    with site(datacenter) as there:
        (array,) = there.world.storage.pairs.values()
        there.until(lambda: array.paired and there.world.vrm_pair.paired, "both standbys")
        there.world.kill_vrm()
        there.world.kill_array(array.pair)
        there.wait(20.0)
        there.settle()
        create(there, "mine")
        return WorldState.of(there.world)


def test_pairs_continue_with_their_active_nodes_after_a_restart_of_the_machine() -> None:
    world = after_takeovers().resume(1, boots=1)
    with world:
        there = Site(world)
        world.launch()
        wait_for_resume(there)
        both = [world.vrm_pair, *world.storage.pairs.values()]
        there.until(lambda: all(pair.paired for pair in both), "both standbys")
        assert [pair.active.name for pair in both] == [pair.names[1] for pair in both]
        assert there.vms()["mine"].state == RUNNING
        assert (complaints(there), there.finish(settled=True)) == ([], [])


@pytest.mark.planted
def test_the_store_of_the_other_node_would_lack_orders() -> None:
    with (
        replaced(pairs.active_standby, "choose_successor", lambda _: lambda _, nodes: min(nodes)),
        resumed(after_takeovers()) as there,
    ):
        assert "mine" not in there.vms()
        assert "durable entries are never lost" in {
            violation.invariant for violation in there.found
        }


@cache
def while_paired() -> WorldState:
    """Return the state of a VRM whose first node is active, with the second as its standby."""
    with site(varied_datacenter(vrm={"standby": True})) as there:
        there.until(lambda: there.world.vrm_pair.paired, "the standby")
        create(there, "mine")
        return WorldState.of(there.world)


def without_the_active_store() -> WorldState:
    state = while_paired()
    images = {name: image for name, image in state.images.items() if name != "vrm-1/vrm"}
    return replace(state, moment=replace(state.moment, complete=False), images=images)


def resume_after_a_restart_of_the_machine(state: WorldState) -> dict[str, tuple[int, str]]:
    with state.resume(1, boots=1) as world:
        there = Site(world)
        world.launch()
        wait_for_resume(there)
        return places(there)


@pytest.mark.parametrize("state", [while_paired, without_the_active_store])
def test_a_paired_vrm_continues_with_a_node_that_has_all_orders(
    state: Callable[[], WorldState],
) -> None:
    assert resume_after_a_restart_of_the_machine(state())["mine"][0] == RUNNING


@pytest.mark.planted
def test_nodes_that_decide_for_themselves_would_both_distrust_their_stores() -> None:
    with (
        replaced(preparation, "resume_pair", lambda _: lambda _, nodes, __: nodes[0].node),
        pytest.raises(AssertionError, match="the end of the resume"),
    ):
        resume_after_a_restart_of_the_machine(while_paired())


@pytest.mark.planted
def test_a_holder_without_its_store_would_lack_orders() -> None:
    with replaced(pairs.active_standby, "choose_successor", lambda _: lambda term, _: term.holder):
        assert "mine" not in resume_after_a_restart_of_the_machine(without_the_active_store())


# --- stores that a power failure has torn apart


@cache
def earlier_and_later() -> tuple[WorldState, WorldState, dict[str, int]]:
    """Return two states, between which VMs were restarted and created, and the later epochs."""
    with operated(varied_datacenter()) as there:
        earlier = WorldState.of(there.world)
        for _ in range(3):
            there.order(lambda: there.vrm.StopVm(vrm_pb2.VmOrder(vm="plain")))
            there.order(lambda: there.vrm.StartVm(vrm_pb2.VmOrder(vm="plain")))
        there.order(lambda: there.vrm.WakeVm(vrm_pb2.VmOrder(vm="asleep")))
        create(there, "late")
        there.world.run(there.world.supply.reset("cna-4"))
        there.wait(2.0)
        epochs = {name: vm.epoch for name, vm in there.vms().items()}
        return earlier, WorldState.of(there.world), epochs


def torn(store: str, *, complete: bool = False) -> WorldState:
    earlier, later, _ = earlier_and_later()
    moment = replace(earlier.moment, complete=complete)  # its instant is not flushed either
    return replace(later, moment=moment, images={**later.images, store: earlier.images[store]})


@pytest.mark.parametrize("store", ["vrm", "san-1", "gateway", "power"])
def test_vms_run_at_new_epochs_if_one_store_is_older(store: str) -> None:
    _, later, epochs = earlier_and_later()
    with resumed(torn(store)) as there:
        first = events_since_resume(there)[0]
        assert first.time_s > later.moment.at_s - 3.0
        assert "may be missing" in first.message
        assert complaints(there) == [RESUMED]
        for name in ("plain", "web-1", "safe"):
            assert there.vms()[name].state == RUNNING
            assert there.vms()[name].epoch > epochs[name]
        there.wait(3.0)
        assert all(client.verified and not client.lost for client in verified_clients(there))


def test_an_older_store_of_the_vrm_is_found_without_a_hint() -> None:
    with resumed(torn("vrm", complete=True)) as there:
        message = events_since_resume(there)[0].message
        assert "volumes without a VM: vol-00000012 on san-1" in message
        assert "with missing memory, which are now stopped: asleep" in message
        create(there, "new")
        assert there.vms()["new"].id == "i-00000013"
        state = WorldState.of(there.world)
    with resumed(state) as there:
        assert complaints(there) == []


def test_a_vm_whose_volume_is_lost_is_reported_and_stays_stopped() -> None:
    with resumed(torn("san-1")) as there:
        assert "which stay stopped: late" in events_since_resume(there)[0].message
        assert places(there)["late"] == (STOPPED, "")
        there.order(lambda: there.vrm.DeleteVm(vrm_pb2.VmOrder(vm="late")))


def test_a_second_site_is_refused() -> None:
    world = SimulatedWorld(varied_datacenter(second_site={"name": "lyon"}), seed=1)
    with world, pytest.raises(Refused, match="second site"):
        WorldState.of(world)
