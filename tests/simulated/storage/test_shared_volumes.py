"""Volumes that two VMs share: their writes, reservations and attachments, also after failures."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import grpc
import pytest

from cluster.roles.vrm.volumes.shared_detachment import SharedDetachment
from cluster.roles.vrm.volumes.sharing import SharedVolumes
from cluster.rpc.v1 import service_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.service_pb2_grpc import GuestStub
from cluster.rpc.v1.shared_volumes_pb2 import LeaveRequest, LookRequest
from cluster.rpc.v1.shared_volumes_pb2_grpc import ArraySharedVolumesStub
from cluster.runtime.network import Plane
from fusion.errors import FusionError
from fusion.spec import GIB, VolumeSpec
from fusion.storage.reservations import MAX_KEY, Action, ReservationCommand, ReservationType
from fusion.storage.shared_volumes import MAX_MEMBERS
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.storage.array_pairs import with_standby_arrays
from tests.support.storage.shared_site import ARRAY, SHARED, Sharing, sharing, sharing_datacenter
from tests.support.storage.shared_trial import run_shared_trial
from tests.support.worlds.site import RUNNING, SUCCEEDED, site

VOID, CONFLICT = grpc.StatusCode.FAILED_PRECONDITION, grpc.StatusCode.PERMISSION_DENIED
FAILED = vrm_pb2.TASK_STATUS_FAILED

#: Orders of requests that tests send: above those of the hosts.
LATER = 1 << 50


def test_with_the_reservation_of_a_the_write_of_b_fails_and_b_runs_on() -> None:
    with sharing() as shared:
        assert shared.writers() == {"a", "b"}
        before = shared.there.vms()["b"]
        shared.reserve()
        assert shared.writers() == {"a"}
        channel = shared.there.world.network("operator").channel(before.host, Plane.SERVICE)
        entry = service_pb2.AppendRequest(
            vm=before.id, client="x", number=1, volume="1", durability=service_pb2.DURABILITY_DISK
        )
        error = shared.refusal(lambda: shared.call(lambda: GuestStub(channel).Append(entry)))
        assert "I/O error" in error
        assert "reservation conflict" in shared.refusal(lambda: shared.send("b", "reserve"))

        assert shared.send("b", "preempt").holder == "b"
        assert (shared.writers(), shared.registered()) == ({"b"}, ["b"])
        shared.send("b", "release")
        assert shared.writers() == {"a", "b"}
        after = shared.there.vms()["b"]
        assert (after.state, after.epoch) == (RUNNING, before.epoch)
        shared.check()


@pytest.mark.parametrize("kind", ReservationType)
def test_each_type_excludes_a_vm_that_is_not_registered(kind: ReservationType) -> None:
    with sharing(sharing_datacenter("a", "b", "c")) as shared:
        shared.reserve(kind)
        assert shared.writers() == ({"a", "b"} if kind.admits_registered else {"a"})
        stub = ArraySharedVolumesStub(shared.array_channel())
        look = LookRequest(blocks=1, **shared.sender("c"))
        reply = shared.call(lambda: stub.Look(look))
        assert (reply.unreadable, not reply.blocks) == (kind.excludes_reads,) * 2
        shared.send("b", "clear")
        assert (shared.writers(), shared.registered()) == ({"a", "b", "c"}, [])
        shared.check()


def test_a_repeated_request_gets_its_answer_again_and_a_late_one_is_ignored() -> None:
    with sharing(replace(sharing_datacenter(), clients=())) as shared:
        a, b = shared.sender("a"), shared.sender("b")
        shared.write(b"of a", order=LATER, **a)
        shared.write(b"of b", order=LATER, **b)
        shared.write(b"of a", order=LATER, **a)
        late = shared.failure(lambda: shared.write(b"older", order=LATER - 1, **a))
        assert late.code() is grpc.StatusCode.ABORTED
        assert shared.facts().volume_blocks(shared.at_array().id) == {0: b"of b"}

        shared.command(ReservationCommand(Action.REGISTER, 1), order=LATER, **b)
        reserve = ReservationCommand(Action.RESERVE, type=ReservationType.EXCLUSIVE)
        shared.command(reserve, order=LATER + 1, **b)
        refused = partial(shared.write, b"refused", order=LATER + 1, **a)
        assert shared.failure(refused).code() is CONFLICT
        shared.command(ReservationCommand(Action.RELEASE), order=LATER + 2, **b)
        assert shared.failure(refused).code() is CONFLICT
        shared.check()


def test_requests_of_older_copies_and_attachments_are_void() -> None:
    with sharing() as shared:
        shared.reserve()
        old_epoch, old_attachment = shared.sender("a"), shared.sender("b")
        shared.change("MigrateVm", "a")
        shared.done("Detach", vm="b")
        assert shared.failure(lambda: shared.write(b"x", **old_attachment)).code() is VOID
        shared.done("Attach", vm="b")
        for sender in (old_epoch, old_attachment):
            clear = partial(shared.command, ReservationCommand(Action.CLEAR), **sender)
            assert shared.failure(clear).code() is VOID
            assert shared.failure(partial(shared.write, b"x", **sender)).code() is VOID
        assert (shared.writers(), shared.registered()) == ({"a"}, ["a"])
        shared.check()


def restart_array(shared: Sharing) -> None:
    shared.there.world.kill_array(ARRAY)
    shared.there.wait(2.0)
    shared.there.world.run(shared.there.world.start_array(ARRAY))


def restart_vrm(shared: Sharing) -> None:
    shared.there.world.kill_vrm()
    shared.there.wait(2.0)
    shared.there.world.run(shared.there.world.start_vrm())


def lose_host(shared: Sharing) -> None:
    """Kill the host of "a", and the array while that is being fenced."""
    there, before = shared.there, shared.there.vms()["a"]
    there.world.kill_host(before.host)
    there.wait(4.0)
    restart_array(shared)
    there.until(lambda: there.vms()["a"].host not in ("", before.host), "the restart of a")


def hibernate(shared: Sharing) -> None:
    for method in ("HibernateVm", "WakeVm"):
        for vm in ("a", "b"):
            shared.change(method, vm)


def stop_and_start(shared: Sharing) -> None:
    for method in ("StopVm", "StartVm"):
        for vm in ("a", "b"):
            shared.change(method, vm)


def migrate(shared: Sharing) -> None:
    for vm in ("a", "b"):
        shared.change("MigrateVm", vm)


@pytest.mark.parametrize(
    "event", [restart_array, restart_vrm, lose_host, hibernate, stop_and_start, migrate]
)
def test_registrations_and_the_reservation_stay(event: Callable[[Sharing], None]) -> None:
    with sharing() as shared:
        shared.there.wait(1.0)
        shared.reserve()
        before = shared.shown()
        event(shared)
        shared.there.settle()
        assert (shared.writers(), shared.shown()) == ({"a"}, before)
        shared.send("a", "release")
        assert shared.writers() == {"a", "b"}
        shared.check()


def test_the_reservation_survives_a_takeover_of_its_array() -> None:
    with sharing(with_standby_arrays(sharing_datacenter())) as shared:
        shared.there.wait(5.0)
        shared.reserve()
        before, facts = shared.shown(), shared.facts()
        pair = shared.there.world.storage.pairs[ARRAY]
        assert pair.active is not None
        pair.kill(pair.active.name)
        arrays = shared.there.world.arrays
        shared.there.until(lambda: arrays[ARRAY].facts not in (None, facts), "the takeover")
        assert (shared.writers(), shared.shown()) == ({"a"}, before)
        assert shared.there.finish() == []


def test_the_holder_keeps_the_volume_while_others_have_it() -> None:
    with sharing() as shared:
        shared.reserve()
        attachment = shared.sender("a")
        task = shared.there.end(shared.ask("Detach", vm="a"))
        assert (task.status, "holds the reservation" in task.reason) == (FAILED, True)
        assert (shared.sender("a"), shared.writers()) == (attachment, {"a"})
        shared.done("Detach", vm="b")
        assert list(shared.at_array().reservation.keys) == [shared.number("a")]
        shared.done("Detach")
        assert shared.entry().state == volumes_pb2.VOLUME_STATE_FREE
        shared.done("Attach", vm="b")
        assert (shared.writers(), shared.registered()) == ({"b"}, [])
        shared.check()


@pytest.mark.parametrize("restart_after_s", [None, 0.0, 0.001, 0.002])
def test_a_vm_that_reserves_while_it_is_detached_gets_the_volume_back(
    restart_after_s: float | None,
) -> None:
    def reserving_first(true: Any) -> Any:
        async def leave(detachment: SharedDetachment, *args: Any) -> None:
            await stub.Reserve(request)
            await true(detachment, *args)

        return leave

    with sharing() as shared:
        shared.send("a", "register")
        old, stub = shared.sender("a"), ArraySharedVolumesStub(shared.array_channel())
        request = shared.reserve_request(ReservationType.WRITE_EXCLUSIVE, old)
        with replaced(SharedDetachment, "_leave", reserving_first):
            task = shared.ask("Detach", vm="a")
            while shared.at_array().reservation.type is None:
                shared.there.wait(0.0005)
        if restart_after_s is not None:
            shared.there.wait(restart_after_s)
            restart_vrm(shared)
        assert shared.there.end(task).status == FAILED
        assert (shared.members(), shared.writers()) == (["a", "b"], {"a"})

        shared.send("a", "release")
        number, place = shared.at_array().id
        late = LeaveRequest(
            volume=volumes_pb2.VolumeId(number=number, index=place),
            vm_number=old["vm_number"],
            attachment=old["attachment"],
        )
        shared.call(lambda: stub.Leave(late))
        assert shared.writers() == {"a", "b"}
        shared.check()


def test_deleting_a_vm_only_detaches_and_leaves_no_gap() -> None:
    with sharing() as shared:
        shared.there.wait(1.0)
        shared.reserve()
        gone, written = shared.there.vms()["a"].id, shared.entry().allocated_bytes
        shared.change("StopVm", "a")
        shared.there.world.kill_array(ARRAY)
        shared.change("DeleteVm", "a")
        shared.there.world.run(shared.there.world.start_array(ARRAY))
        shared.there.until(lambda: len(shared.at_array().members) == 1, "the detachment")
        assert list(shared.at_array().reservation.keys) == [shared.number("b")]
        assert (shared.shown().holder, shared.writers()) == (gone, set())
        shared.send("b", "preempt")
        assert shared.writers() == {"b"}
        assert "is attached to VM b" in shared.refusal(lambda: shared.ask("Delete"))
        shared.change("StopVm", "b")
        shared.change("DeleteVm", "b")
        assert shared.entry().allocated_bytes > written > 0
        shared.done("Delete")
        assert shared.facts().shared() == {}
        shared.check()


@pytest.mark.parametrize("method", ["Attach", "Detach"])
@pytest.mark.parametrize("after_s", [0.001, 0.0, 0.0005, 0.0015, 0.002, 0.003])
def test_an_order_ends_one_way_or_the_other_if_vrm_and_array_die(
    method: str, after_s: float
) -> None:
    with sharing() as shared:
        shared.reserve()
        if method == "Attach":
            shared.done("Detach", vm="b")
        task = shared.ask(method, vm="b")
        shared.there.wait(after_s)
        shared.there.world.kill_array(ARRAY)
        restart_vrm(shared)
        shared.there.world.run(shared.there.world.start_array(ARRAY))
        has = (shared.there.end(task).status == SUCCEEDED) == (method == "Attach")
        assert shared.members() == (["a", "b"] if has else ["a"])
        shared.there.settle()
        shared.send("a", "release")
        assert shared.writers() == set(shared.members())
        shared.check()


def test_a_volume_is_provided_for_as_many_vms_as_it_can_have() -> None:
    vms = [disk_vm(f"db-{number}") for number in range(MAX_MEMBERS + 1)]
    with site(stored(vms, hosts=12)) as there:
        shared, facts = Sharing(there), there.world.vrm_facts
        assert facts is not None
        volumes = facts.part(SharedVolumes)
        *members, last = volumes.core.inventory.vms.values()
        for _ in range(2):
            there.world.run(volumes.provide(SHARED, VolumeSpec("", "", GIB), members))
        assert len({vm.spec.volumes[1].partition_offset for vm in members}) == MAX_MEMBERS
        assert "already attached to the maximum" in shared.refusal(
            lambda: shared.ask("Attach", vm=last.name)
        )
        thick = VolumeSpec("", "", 600 * GIB, thin=False)
        there.world.run(volumes.provide("large", thick, [last]))
        with pytest.raises(FusionError, match="was not created"):
            there.world.run(volumes.provide("another", thick, [last]))
        shared.check()


@pytest.mark.seeds(1)
def test_random_orders_and_faults(seed: int) -> None:
    trial = run_shared_trial(seed)
    assert not trial.found, "\n".join([trial.found, *trial.history])


def test_the_key_0_changes_the_type_without_a_gap_and_no_type_is_ignored() -> None:
    with sharing(sharing_datacenter("a", "b")) as shared:
        shared.reserve(ReservationType.WRITE_EXCLUSIVE_REGISTERED)
        with pytest.raises(grpc.aio.AioRpcError, match="only be set when preempting the holder"):
            shared.send("b", "preempt", ReservationType.EXCLUSIVE, victim="a")
        assert shared.registered() == ["a", "b"]
        shared.send("b", "register", key=MAX_KEY)
        entry = shared.send("b", "preempt", ReservationType.EXCLUSIVE, key=0)
        assert (entry.holder, [each.key for each in entry.members]) == ("b", [0, MAX_KEY])
        restart_array(shared)
        shared.send("a", "register")
        assert shared.send("a", "preempt").holder == "a"
        shared.check()
