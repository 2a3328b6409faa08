"""Export and import of VMs in a whole datacenter, with clients and failures."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

import grpc
import pytest

from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.runtime.parties import ARBITER
from tests.simulated.bugs.replacing import replaced
from tests.simulated.snapshots.test_snapshots import (
    change,
    check,
    datacenter,
    kill_all,
    kill_array,
    kill_host,
    kill_vrm,
    served,
)
from tests.support.availability.vrm_pair_site import FIRST, LEASE_S, SECOND, pair_site
from tests.support.vms.transfers import Change, Transfers
from tests.support.worlds.site import Site, site

RUNNING, STOPPED = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_STOPPED
HIBERNATED = common_pb2.VM_STATE_HIBERNATED


@contextmanager
def idle() -> Iterator[Site]:
    """Yield the same datacenter with a client that seldom uses it."""
    busy = datacenter()
    clients = tuple(replace(client, every_s=0.5) for client in busy.clients)
    with site(replace(busy, clients=clients)) as there:
        there.wait(2.0)
        yield there


def content(there: Site, vm: str) -> list[dict[int, bytes | None]]:
    """Return the blocks on each volume of a VM."""
    found = there.vms()[vm]
    number, blocks = int(found.id.removeprefix("i-")), []
    for index, volume in enumerate(found.spec.volumes):
        array = there.world.arrays[volume.array].facts
        assert array is not None
        offsets = array.offsets(number, index)
        blocks.append({offset: array.data(number, index, offset) for offset in offsets})
    return blocks


def test_a_vm_is_imported_as_it_was() -> None:
    with served() as there:
        transfers = Transfers(there)
        early = transfers.export()
        there.wait(1.0)
        change(there, "StopVm")
        late = transfers.export()
        transfers.take(late)
        assert there.vms()["copy"].state == STOPPED
        assert content(there, "copy") == content(there, "web")
        transfers.take(early, "early")
        before, after = content(there, "early")[0], content(there, "web")[0]
        assert before and before.items() < after.items()
        change(there, "StartVm")
        check(there)


@pytest.mark.parametrize("hibernated", [False, True])
def test_a_vm_goes_on_where_it_was_exported(hibernated: bool) -> None:
    with served() as there:
        transfers = Transfers(there)
        if hibernated:
            change(there, "HibernateVm")
        file = transfers.export(memory=True)
        transfers.take(file)
        assert there.vms()["copy"].state == HIBERNATED
        if hibernated:
            change(there, "WakeVm")
        change(there, "WakeVm", vm="copy")
        check(there)


def error_of(there: Site, file: bytes, name: str = "copy", **settings: object) -> str:
    """Return why an import fails, which leaves nothing behind."""
    vms = there.vms().keys()
    with pytest.raises(grpc.aio.AioRpcError) as failed:
        Transfers(there).take(file, name, **settings)
    assert there.vms().keys() == vms
    return failed.value.details() or ""


def datastores(exported: str, here: str) -> list[pb.NameMapping]:
    return [pb.NameMapping(exported=exported, here=here)]


def test_what_is_missing_here_is_named_with_its_option() -> None:
    with idle() as there:
        transfers = Transfers(there)
        file = transfers.export("other")
        assert "VM other (i-00000002) already exists" in error_of(there, file, "")
        assert "--cluster with one of" in error_of(there, file, cluster="none")
        assert "--host any" in error_of(there, file, pinned_to="cna-99")
        problem = error_of(there, file, datastores=datastores("", "ds-9"))
        assert "pass --datastore ds-1=NAME, using one of ds-1, ds-2" in problem
        problem = error_of(there, file, datastores=datastores("ds-5", "ds-2"))
        assert "datastore 'ds-5' not found in the export; it has ds-1" in problem
        transfers.take(file, datastores=datastores("ds-1", "ds-2"), pinned_to="cna-02")
        spec = there.vms()["copy"].spec
        assert (spec.volumes[0].array, spec.pinned_to) == ("san-2", "cna-02")


#: Changes of the pieces that a sender sends, and what the VRM says about them.
DAMAGES: list[tuple[Change, str]] = [
    (lambda pieces: pieces[:-1], "it is truncated"),
    (lambda pieces: [*pieces[:1], *pieces[2:]], "some parts are missing"),
    (lambda pieces: pieces[1:], "it doesn't start with an import request"),
    (lambda pieces: [*pieces[:2], *pieces], "it contains an unexpected part"),
]


def test_a_damaged_stream_leaves_nothing_behind() -> None:
    with idle() as there:
        file = Transfers(there).export()
        for damage, problem in DAMAGES:
            assert problem in error_of(there, file, change=damage)
        there.wait(5.0)
        check(there)


def test_a_full_datastore_is_refused() -> None:
    with idle() as there:
        file = Transfers(there).export()
        there.world.arrays["san-2"].fill("ds-2", 100.0)
        problem = error_of(there, file, datastores=datastores("", "ds-2"))
        assert "datastore ds-2 has 0 B free, but the VM needs" in problem


def test_a_reader_who_leaves_ends_the_export() -> None:
    with idle() as there:
        transfers = Transfers(there)

        async def leave(pieces: int) -> None:
            call = transfers.stub.ExportVm(pb.ExportVmRequest(request_id=str(pieces), vm="web"))
            for _ in range(pieces):
                await call.read()
            call.cancel()

        for pieces in range(4):
            there.world.run(leave(pieces))
            there.wait(1.0)
        ends = {task.status for task in there.tasks() if task.kind == "vm.export"}
        assert ends <= {vrm_pb2.TASK_STATUS_CANCELLED, vrm_pb2.TASK_STATUS_SUCCEEDED}
        check(there)


def test_a_snapshot_that_an_export_leaves_is_found() -> None:
    with idle() as there, replaced(VmSnapshots, "release", lambda true: lambda *_: None):
        Transfers(there).export()
        there.finish(settled=True)
        assert "has ended, and still refers to" in str(there.found)


def test_an_operator_cancels_an_export() -> None:
    with idle() as there:
        transfers = Transfers(there)

        async def cancel() -> None:
            call = transfers.stub.ExportVm(pb.ExportVmRequest(request_id="r", vm="web"))
            task = (await call.read()).task
            await there.vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id))
            while True:
                await call.read()

        with pytest.raises(grpc.aio.AioRpcError, match="the export was cancelled"):
            there.world.run(cancel())
        assert there.tasks()[-1].status == vrm_pb2.TASK_STATUS_CANCELLED
        check(there)


def test_a_vrm_that_loses_its_role_leaves_its_export_to_the_next_one() -> None:
    with pair_site(replace(datacenter(), standby_vrm=True)) as it:
        stub = Transfers(it.there).stub

        async def stall() -> object:
            call = stub.ExportVm(pb.ExportVmRequest(request_id="r", vm="web", memory=True))
            await call.read()
            return call

        call = it.world.run(stall())
        it.cut(FIRST, SECOND, ARBITER)
        it.wait(2 * LEASE_S)
        assert it.heal() == []
        assert it.there.tasks()[-1].status == vrm_pb2.TASK_STATUS_FAILED
        del call


#: Whether the transfer is an import, what happens during it, and the instant after its request.
FAILURES = [
    (False, kill_array, 0.0005),
    (False, kill_host, 0.0005),
    (False, kill_vrm, 0.002),
    (False, kill_all, 0.02),
    (True, kill_array, 0.002),
    (True, kill_vrm, 0.002),
    (True, kill_all, 0.0005),
]


@pytest.mark.parametrize(("imports", "failure", "moment_s"), FAILURES)
def test_a_transfer_is_whole_or_leaves_nothing(
    imports: bool, failure: Callable[[Site], None], moment_s: float
) -> None:
    with served() as there:
        transfers = Transfers(there)
        file = transfers.export() if imports else b""
        outcome: list[object] = []

        async def transfer() -> None:
            try:
                if imports:
                    outcome.append(await transfers.imported(file))
                else:
                    outcome.append(await transfers.exported())
            except grpc.aio.AioRpcError as failed:
                outcome.append(failed)

        there.world.spawn(transfer())
        there.wait(moment_s)
        failure(there)
        there.wait(25.0)
        assert len(outcome) == 1
        whole = not isinstance(outcome[0], grpc.aio.AioRpcError)
        assert ("copy" in there.vms()) == (imports and whole)
        there.until(lambda: there.vms()["web"].state == RUNNING, "the VM to run")
        check(there)
