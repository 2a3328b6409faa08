"""A full disk: launches and orders are refused with the folder's name, and the launcher goes on."""

import asyncio
import errno

import grpc
import pytest

from cluster.live.launch import run_record
from cluster.live.launch.run_record import RunRecord
from cluster.live.network.network import LiveNetwork
from cluster.live.run import disk
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RunState
from cluster.live.timing.page import TimePage
from cluster.live.timing.shared_clock import SharedClock
from cluster.rpc.services import add_services
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.runtime.parties import VRM
from fusion.errors import Refused
from tests.support.launches.live_launch import free_address


def test_a_launch_needs_room_also_in_a_folder_that_does_not_exist_yet(tmp_path, monkeypatch):
    disk.check_room(tmp_path / "a" / "b", "FUSION_HOME")
    monkeypatch.setattr(disk, "free_bytes", lambda _: 35 << 20)
    with pytest.raises(Refused, match=f"{tmp_path} is full: 35 MiB free.* set FUSION_HOME"):
        disk.check_room(tmp_path, "FUSION_HOME")


def test_the_vrm_refuses_changes_and_answers_questions(tmp_path, monkeypatch):
    address, clock = free_address(), SharedClock(TimePage.create(tmp_path, 1.0))

    class Vrm(vrm_pb2_grpc.VrmServicer):
        async def GetStatus(self, request, context):
            return vrm_pb2.Status(datacenter="lab")

        async def StopVm(self, request, context):
            return vrm_pb2.Task(id="1")

    async def scenario():
        network = LiveNetwork(lambda _: address, clock)
        server = await network.serve(VRM, lambda it: add_services(it, Vrm()))
        stub = vrm_pb2_grpc.VrmStub(network.channel(VRM))
        assert (await stub.StopVm(vrm_pb2.VmOrder())).id == "1"
        monkeypatch.setattr(disk, "free_bytes", lambda _: 0)
        assert (await stub.GetStatus(vrm_pb2.GetStatusRequest())).datacenter == "lab"
        with pytest.raises(grpc.aio.AioRpcError, match=f"the disk holding {tmp_path} is full"):
            await stub.StopVm(vrm_pb2.VmOrder())
        await network.close()
        await server.stop()

    asyncio.run(scenario())


def test_the_record_of_a_run_is_saved_once_there_is_room(monkeypatch):
    attempts = []

    async def scenario():
        saved = asyncio.Event()

        def save(state):
            attempts.append(state.phase)
            if len(attempts) < 3:
                raise OSError(errno.ENOSPC, "No space left on device")
            saved.set()

        monkeypatch.setattr(RunState, "save", save)
        monkeypatch.setattr(run_record, "_AGAIN_S", 0.0)
        RunRecord(RunState("lab", "", myself("launcher"), "launching")).update(phase="up")
        await saved.wait()

    asyncio.run(scenario())
    assert attempts == ["up"] * 3
