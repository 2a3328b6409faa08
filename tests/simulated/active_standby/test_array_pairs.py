"""The standby of an array takes over, no VM freezes, and no acknowledged write is lost."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

import grpc
import pytest

from cluster.roles.storage.array import StorageArray
from cluster.roles.vrm.alarms.alarm_log import AlarmLog
from cluster.rpc.callers import generation_metadata
from cluster.rpc.v1 import storage_pb2, vrm_pb2
from cluster.rpc.v1.snapshots_pb2 import SnapshotOrder
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.storage_pb2_grpc import StorageArrayStub
from cluster.runtime.network import Plane
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.runs.activity import Activity
from cluster.simulated.world.active_standby import SimulatedPair
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import DatastoreFill, LinkCut, LinkImpairment, Parameters
from fusion.chaos.faults.schedule import Fault
from fusion.errors import NotFound
from fusion.policy.active_standby import PairRole
from fusion.spec import GIB, Datacenter
from fusion.storage.pairs import least_lease_s
from tests.support.storage.array_pairs import small_paired
from tests.support.worlds.site import Site, site

A, B = "san-1-a", "san-1-b"
PAIRED = small_paired()


@contextmanager
def paired(datacenter: Datacenter = PAIRED) -> Iterator[Site]:
    with site(datacenter) as there:
        there.until(lambda: pair_of(there).paired, "the standby")
        assert active(there) == A
        yield there


def pair_of(there: Site) -> SimulatedPair[StorageArray]:
    return there.world.storage.pairs["san-1"]


def active(there: Site) -> str | None:
    process = there.world.array_process("san-1")
    return None if process is None else process.name


def strike(
    there: Site, kind: FaultKind, target: str, values: Parameters = None, lasts_s: float = 15.0
) -> None:
    """Let a fault begin now."""
    now_s = there.world.loop.now_s
    FaultRunner(there.world, ()).add(Fault(kind, now_s, lasts_s, (target,), values))


def warnings(there: Site) -> list[str]:
    return [event.kind for event in there.events() if event.severity != vrm_pb2.SEVERITY_INFO]


def longest_gap_s(there: Site) -> float:
    """Return the longest time between two acknowledged entries of a client, up to now."""
    gateway = there.world.gateway
    assert gateway is not None
    assert gateway.facts is not None
    last_s: dict[str, float] = {}
    gaps_s = []
    for one in gateway.facts.acknowledged_durable():
        gaps_s.append(one.at_s - last_s.get(one.client, one.at_s))
        last_s[one.client] = one.at_s
    return max(*gaps_s, there.world.loop.now_s - min(last_s.values()))


@pytest.mark.parametrize(
    ("kind", "target", "values"),
    [
        (FaultKind.ARRAY_NODE_LOSS, A, None),
        (FaultKind.ARRAY_HANG, "san-1", None),
        (FaultKind.PARTITION, A, LinkCut(peers=(B, "arbiter"))),
        (FaultKind.ARRAY_CRASH, "san-1", None),
        (FaultKind.ARRAY_NODE_CRASH, A, None),
        (FaultKind.ARRAY_NODE_HANG, A, None),
    ],
)
def test_the_standby_takes_over(kind: FaultKind, target: str, values: Parameters) -> None:
    with paired() as there:
        there.wait(1.0)
        strike(there, kind, target, values)
        there.wait(14.0)
        assert active(there) == B
        assert 2.0 < longest_gap_s(there) < 4.5
        assert warnings(there) == ["array.takeover", "array.alone"]
        there.wait(8.0)
        assert pair_of(there).nodes[A].node_state.role is PairRole.STANDBY
        assert there.events()[-1].message == "array san-1 has a standby"
        assert there.finish() == []


@pytest.mark.parametrize("kind", [FaultKind.ARRAY_NODE_LOSS, FaultKind.ARRAY_NODE_HANG])
def test_the_shortest_lease_outlasts_a_takeover_at_any_instant(kind: FaultKind) -> None:
    lease_s = least_lease_s(interval_s=1.0, renewal_s=1.0)
    with paired(replace(PAIRED, renewal_s=1.0, lease_s=lease_s, clients=())) as there:
        for turn in range(12):
            strike(there, kind, active(there) or "", lasts_s=5.0)
            there.wait(10.0 + 1 / 12)
            assert active(there) == (B, A)[turn % 2]
        assert set(warnings(there)) <= {"array.takeover", "array.alone"}


def test_a_standby_with_a_slow_takeover_does_not_keep_the_datacenter_busy() -> None:
    slow = tuple(replace(array, takeover_s=45.0) for array in PAIRED.arrays)
    with paired(replace(PAIRED, arrays=slow, clients=())) as there:
        activity = Activity(there.world, extrapolates=False)
        there.until(lambda: activity.busy() is None, "quiet")


def test_without_its_standby_the_array_goes_on_alone() -> None:
    with paired() as there:
        there.wait(1.0)
        strike(there, FaultKind.ARRAY_NODE_LOSS, B)
        there.wait(12.0)
        assert active(there) == A
        assert longest_gap_s(there) < 2.8
        assert warnings(there) == ["array.alone"]


def test_a_planned_switchover_is_no_alarm() -> None:
    with paired() as there:
        there.wait(1.0)
        assert pair_of(there).nodes[A].release()
        there.wait(8.0)
        assert (active(there), pair_of(there).paired) == (B, True)
        assert longest_gap_s(there) < 1.3
        assert warnings(there) == []
        assert there.events()[-1].kind == "array.switchover"
        assert there.finish() == []


def test_a_busy_array_gets_a_distant_standby_back() -> None:
    busy = [
        replace(PAIRED.clients[0], name=f"client-{k}", every_s=0.1 + k / 300) for k in range(24)
    ]
    vms = [
        replace(PAIRED.vms[0], spec=replace(PAIRED.vms[0].spec, name=f"db-{k}", memory_bytes=GIB))
        for k in range(24)
    ]
    clients = tuple(replace(client, vm=f"db-{k}") for k, client in enumerate(busy))
    with paired(replace(PAIRED, vms=tuple(vms), clients=clients)) as there:
        far = LinkImpairment(peers=(B,), latency_s=0.03)
        strike(there, FaultKind.SLOW_LINK, A, far, lasts_s=60.0)
        strike(there, FaultKind.ARRAY_NODE_LOSS, B, lasts_s=2.5)
        there.wait(6.0)
        assert pair_of(there).paired, "there is always a write that the standby lacks"
        assert pair_of(there).nodes[A].release()
        there.wait(1.0)
        assert active(there) == B
        assert there.finish() == []


@pytest.mark.parametrize(("node", "goes_on"), [(A, B), (B, A)])
def test_a_full_disk_of_one_node_stops_no_vm(node: str, goes_on: str) -> None:
    with paired() as there:
        there.wait(1.0)
        pair_of(there).processes[node].stores.set_full(True)
        there.wait(10.0)
        assert active(there) == goes_on
        assert longest_gap_s(there) < 4.5
        pair_of(there).processes[node].stores.set_full(False)
        there.until(lambda: pair_of(there).paired, "the standby")
        assert "vm.held" not in warnings(there)
        assert there.finish() == []


def test_a_node_that_is_alone_goes_on_when_its_disk_has_room_again() -> None:
    with paired() as there:
        strike(there, FaultKind.ARRAY_NODE_CRASH, B, lasts_s=60.0)
        there.wait(3.0)
        pair_of(there).processes[A].stores.set_full(True)
        there.wait(10.0)
        assert active(there) is None
        pair_of(there).processes[A].stores.set_full(False)
        there.until(lambda: active(there) == A and there.all_run(), "the array")
        assert there.finish() == []


def test_an_array_that_is_lost_while_alone_waits_for_its_disk() -> None:
    with paired() as there:
        strike(there, FaultKind.ARRAY_NODE_CRASH, B, lasts_s=6.0)
        there.wait(5.0)
        strike(there, FaultKind.ARRAY_NODE_CRASH, A, lasts_s=15.0)
        there.wait(14.0)
        assert active(there) is None, "the other node lacks acknowledged writes"
        there.until(lambda: pair_of(there).paired and there.all_run(), "the array")
        assert active(there) == A
        assert there.finish() == []


def test_vrm_and_array_lose_one_machine() -> None:
    with paired(replace(PAIRED, standby_vrm=True)) as there:
        there.wait(4.0)
        assert there.world.vrm_process is not None
        strike(there, FaultKind.VRM_NODE_LOSS, there.world.vrm_process.name, lasts_s=60.0)
        strike(there, FaultKind.ARRAY_NODE_LOSS, A, lasts_s=60.0)
        there.wait(16.0)
        about_arrays = [kind for kind in warnings(there) if not kind.startswith("vrm.")]
        assert about_arrays == ["array.takeover", "array.alone"]
        assert longest_gap_s(there) < 4.5
        assert there.finish() == []


def ask(there: Site, call: Callable[[StorageArrayStub], Awaitable[object]]) -> object:
    """Return the reply of the array, or the status of its refusal."""

    async def asked() -> object:
        try:
            return await call(
                StorageArrayStub(there.world.network("test").channel("san-1", Plane.STORAGE))
            )
        except grpc.aio.AioRpcError as failure:
            return failure.code()

    return there.world.run(asked())


def test_the_standby_refuses_a_vrm_that_was_replaced() -> None:
    with paired(replace(PAIRED, standby_vrm=True)) as there:

        def status(generation: int) -> object:
            request, metadata = storage_pb2.ReadEpochsRequest(), generation_metadata(generation)
            return ask(there, lambda it: it.ReadEpochs(request, timeout=1.0, metadata=metadata))

        assert status(7) == storage_pb2.ReadEpochsReply()
        pair_of(there).lose(A)
        there.until(lambda: active(there) == B, "the takeover")
        assert status(6) is grpc.StatusCode.FAILED_PRECONDITION


def test_after_a_takeover_leases_may_last_for_their_whole_time() -> None:
    with paired(replace(PAIRED, clients=())) as there:
        pair_of(there).lose(A)
        while active(there) != B:
            there.wait(0.01)
        request = storage_pb2.FenceRequest(vm_number=[1], epoch=[99])
        reply = ask(there, lambda it: it.Fence(request, timeout=1.0))
        assert isinstance(reply, storage_pb2.FenceReply)
        assert reply.remaining_s[0] > PAIRED.lease_s - 0.05


def test_snapshots_and_memory_images_outlast_both_machines() -> None:
    with paired() as there:
        snapshots = VmSnapshotsStub(there.channel)
        take = SnapshotOrder(request_id="take", vm="db-1", name="before", memory=True)
        there.order(lambda: snapshots.CreateSnapshot(take))
        there.order(lambda: there.vrm.HibernateVm(vrm_pb2.VmOrder(request_id="rest", vm="db-2")))
        for node, other in (A, B), (B, A):
            strike(there, FaultKind.ARRAY_NODE_LOSS, node, lasts_s=5.0)
            there.wait(4.0)
            there.until(lambda: pair_of(there).paired, "the standby")
            assert active(there) == other
        there.order(lambda: there.vrm.WakeVm(vrm_pb2.VmOrder(request_id="wake", vm="db-2")))
        restore = SnapshotOrder(request_id="restore", vm="db-1", name="before")
        there.order(lambda: snapshots.RestoreSnapshot(restore))
        assert there.finish() == []


def test_a_datastore_stays_full_after_a_takeover() -> None:
    with paired(replace(PAIRED, clients=())) as there:
        strike(there, FaultKind.FULL_DATASTORE, "ds-1", DatastoreFill(percent=90.0))
        there.wait(1.0)
        pair_of(there).lose(A)
        there.wait(5.0)
        facts = there.world.arrays["san-1"].facts
        assert facts is not None
        assert (active(there), facts.ballast_bytes("ds-1") > 0) == (B, True)


def test_an_array_without_a_standby_has_no_nodes_to_strike() -> None:
    single = replace(PAIRED, arrays=(replace(PAIRED.arrays[0], standby=False),))
    with site(single) as there, pytest.raises(NotFound, match=A):
        strike(there, FaultKind.ARRAY_NODE_CRASH, A)


@pytest.mark.parametrize(
    ("nodes", "pairs"), [((B,), ["san-1"]), ((A, B, "vrm-1", "vrm-2"), ["san-1", "vrm"])]
)
def test_an_alarm_lasts_while_the_witness_is_away(nodes: tuple[str, ...], pairs: list[str]) -> None:
    with paired(replace(PAIRED, standby_vrm=True, clients=())) as there:
        strike(there, FaultKind.PARTITION, "arbiter", LinkCut(peers=nodes), lasts_s=25.0)
        there.wait(24.0)
        assert warnings(there) == ["witness.away"] * len(pairs)
        [away] = (
            family.samples
            for family in pair_of(there).nodes[B].collector("a").collect()
            if family.name == "fusion_node_witness_away"
        )
        assert away[0].value == 1
        there.wait(15.0)
        ends = [event.message for event in there.events() if event.kind == "witness.away"]
        assert ends[len(pairs) :] == [f"{pair} can reach the witness again" for pair in pairs]
        assert not there.world.vrm_facts.part(AlarmLog).active("witness.away")
