"""What the console's server costs while everything changes every second, and what its pages get.

The VRM and the pages are processes of their own. Looks follow one another without a pause.
"""

from __future__ import annotations

import asyncio
import multiprocessing
import socket
import time
from collections.abc import Iterator
from concurrent import futures
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any, cast

import grpc
import numpy as np
import pytest
import uvicorn

from cluster.rpc.v1 import common_pb2, volumes_pb2, vrm_pb2
from cluster.telemetry.state_history.recorder import Recorder
from cluster.tools.console.access import Access
from cluster.tools.console.app import build
from cluster.tools.console.live import LiveState
from fusion.spec import Datacenter

HOSTS, VMS, LOOKS = 1000, 10_000, 120
SAMPLES = 30
TOKEN = "bench"
PROCESSES = multiprocessing.get_context("spawn")  # gRPC does not outlive a fork
MOST_CPU_S, MOST_BYTES = 0.100, 10_000


@pytest.mark.parametrize("pages", [0, 1, 5, 50])
@pytest.mark.parametrize("step", [0.05, 1.0], ids=["drift", "random"])
def test_everything_changes_every_second(pages: int, step: float) -> None:
    """``step`` is the largest change of a load within a second."""
    with _vrm(step) as address:
        cpu_s, bytes_ = asyncio.run(_follow(address, pages))
    print(
        f"\n{HOSTS} hosts, {VMS} VMs, {pages} pages, loads change by up to {step:.0%}: "
        f"{cpu_s * 1e3:.1f} ms of processor time a second (at most {MOST_CPU_S * 1e3:.0f}), "
        f"{bytes_ / 1e3:.1f} kB for a page (at most {MOST_BYTES / 1e3:.0f})"
    )


async def _follow(address: str, pages: int) -> tuple[float, float]:
    """Return processor time per look, and the bytes per look that a page gets."""
    hosts = [SimpleNamespace(name=f"host-{host:04d}") for host in range(HOSTS)]
    datacenter = cast("Datacenter", SimpleNamespace(hosts=hosts, heartbeat_interval_s=1.0))
    listening = socket.create_server(("127.0.0.1", 0))
    port = listening.getsockname()[1]
    received = PROCESSES.Value("q", 0)
    async with grpc.aio.insecure_channel(
        address, [("grpc.max_receive_message_length", 64 << 20)]
    ) as channel:
        picture = LiveState(
            {"hosts": [host.name for host in hosts]}, Recorder(channel, datacenter), lambda: 0.0
        )
        await picture.take_sample()  # with all names
        config = uvicorn.Config(
            build(picture, Access(TOKEN, port)),
            lifespan="off",
            log_config=None,
            timeout_graceful_shutdown=0,
        )
        server = uvicorn.Server(config)
        serving = asyncio.create_task(server.serve([listening]))
        reader = PROCESSES.Process(target=_read, args=(port, pages, received), daemon=True)
        reader.start()
        while picture.pages.number < pages:  # noqa: ASYNC110 - pages come from elsewhere
            await asyncio.sleep(0.1)
        await _settled(received)
        before, began_s = received.value, time.process_time()
        for _ in range(LOOKS):
            await picture.take_sample()
            await asyncio.sleep(0)
        while picture.pages.behind:  # noqa: ASYNC110 - pages tell nobody
            await asyncio.sleep(0.01)
        cpu_s = time.process_time() - began_s
        await _settled(received)
        got = received.value - before
        server.should_exit = True
        reader.terminate()
        await serving
    return cpu_s / LOOKS, got / LOOKS / max(1, pages)


async def _settled(received: Any) -> None:
    """Wait until pages have read everything that was sent."""
    last = -1
    while received.value != last:
        last = received.value
        await asyncio.sleep(0.5)


def _read(port: int, pages: int, received: Any) -> None:
    """Read the streams of ``pages``, as browsers do."""

    async def page() -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        head = f"GET /stream HTTP/1.1\r\nHost: 127.0.0.1\r\nCookie: fusion-{port}={TOKEN}\r\n\r\n"
        writer.write(head.encode())
        while part := await reader.read(1 << 16):
            received.value += len(part)

    async def everyone() -> None:
        await asyncio.gather(*(page() for _ in range(pages)))

    asyncio.run(everyone())


@contextmanager
def _vrm(step: float) -> Iterator[str]:
    """Run a stand-in for the VRM in a process of its own."""
    ours, its = PROCESSES.Pipe()
    process = PROCESSES.Process(target=_answer, args=(its, step), daemon=True)
    process.start()
    try:
        yield ours.recv()
    finally:
        process.terminate()
        process.join()


def _answer(ready: Any, step: float) -> None:
    names, states = _states(step)
    volumes = volumes_pb2.ListVolumesAnswer(
        volumes=[
            volumes_pb2.VolumeEntry(id=str(vm), vm=f"vm-{vm:05d}", size_bytes=1 << 34)
            for vm in range(VMS)
        ]
    ).SerializeToString()
    looks = 0

    def get_states(request: bytes, _: object) -> bytes:
        nonlocal looks
        looks += 1
        now = vrm_pb2.States(now_s=float(looks), last_report_s=[float(looks)] * HOSTS)
        known = vrm_pb2.GetStatesRequest.FromString(request).names
        first = b"" if known else names
        return first + states[looks % SAMPLES] + now.SerializeToString()

    class Answers(grpc.GenericRpcHandler):
        def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
            method = details.method.rpartition("/")[2]
            other = volumes if method == "ListVolumes" else b""
            found = get_states if method == "GetStates" else lambda *_: other
            return grpc.unary_unary_rpc_method_handler(found)

    server = grpc.server(futures.ThreadPoolExecutor(2), [Answers()])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    ready.send(f"127.0.0.1:{port}")
    server.wait_for_termination()


def _states(step: float) -> tuple[bytes, list[bytes]]:
    """Return the names, and samples of everything else."""
    random = np.random.default_rng(7)
    names = vrm_pb2.States(
        host=[f"host-{host:04d}" for host in range(HOSTS)],
        vm=[f"vm-{vm:05d}" for vm in range(VMS)],
        vm_number=range(1, VMS + 1),
        vm_cpu_mhz=[10_000.0] * VMS,
    )
    samples, load = [], random.random(VMS)
    host_load = random.random(HOSTS)
    for _ in range(SAMPLES):
        load = np.clip(load + random.uniform(-step, step, VMS), 0, 1)
        host_load = np.clip(host_load + random.uniform(-step, step, HOSTS), 0, 1)
        if step == 1.0:
            load, host_load = random.random(VMS), random.random(HOSTS)
        samples.append(
            vrm_pb2.States(
                names=1,
                host_state=[common_pb2.HOST_STATE_NORMAL] * HOSTS,
                cpu_capacity_mhz=[100_000.0] * HOSTS,
                cpu_used_mhz=(100_000.0 * host_load).tolist(),
                cpu_demand_mhz=(110_000.0 * host_load).tolist(),
                vms=[VMS // HOSTS] * HOSTS,
                vm_state=[common_pb2.VM_STATE_RUNNING] * VMS,
                host_row=(np.arange(VMS) * HOSTS // VMS).tolist(),
                vm_cpu_used_mhz=(10_000.0 * load).tolist(),
            ).SerializeToString()
        )
    return names.SerializeToString(), samples
