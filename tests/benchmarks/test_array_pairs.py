"""Cost of a write on an array with a standby, and random faults of such arrays for many seeds."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from statistics import mean, median
from unittest import mock

import pytest

from cluster.live.network.network import LiveNetwork
from cluster.roles.active_standby.replication import Replication
from cluster.rpc.v1 import replicas_pb2
from cluster.rpc.v1 import storage_pb2 as pb
from cluster.rpc.v1.storage_pb2_grpc import StorageArrayStub
from cluster.runtime.network import Network, Plane
from cluster.simulated.world.world import SimulatedWorld
from fusion.spec import GIB
from tests.benchmarks.launched import launched
from tests.support.storage.array_pair_trial import SCENARIOS, run_array_trial
from tests.support.storage.array_pairs import small_paired
from tests.support.storage.array_world import write_request
from tests.support.worlds.trial import trials

WRITES, DATA = 3200, bytes(32)

#: Number of the first writer's VM, which the VRM gives to no other.
FIRST_VM = 1_000_000

DATACENTER = """
datacenter: writes
storage: {{standby: {standby}}}
hosts: [{{name: cna-01, cores: 8, mhz: 2600, memory: 64GiB}}]
vms: [{{name: db, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 1s}}]
"""


async def write(network: Network, writers: int, now: Callable[[], float]) -> list[float]:
    """Return the durations of ``WRITES``, of which each writer sends one after the other."""
    array = StorageArrayStub(network.channel("san-1", Plane.STORAGE))
    taken_s = []

    async def send(vm: int) -> None:
        await array.CreateVolumes(
            pb.CreateVolumesRequest(
                vm_number=[vm], index=[0], datastore=["ds-1"], size_bytes=[GIB], thin=[True]
            )
        )
        await array.Open(pb.OpenRequest(host="writer", vm_number=[vm], epoch=[1]))
        for block in range(WRITES // writers):
            began_s = now()
            await array.Write(write_request(vm, 1, [(4096 * block, DATA)]))
            taken_s.append(now() - began_s)

    await asyncio.gather(*(send(FIRST_VM + 100 * writers + k) for k in range(writers)))
    return taken_s


@pytest.mark.parametrize("writers", [1, 32])
@pytest.mark.parametrize("standby", [False, True])
def test_simulated_writes(standby: bool, writers: int) -> None:
    paired = small_paired()
    array = replace(paired.arrays[0], standby=standby, iops=20_000.0, service_s=0.0005)
    sizes: list[int] = []
    send = Replication._send

    def counted(self: Replication, request: replicas_pb2.StoreRequest) -> object:
        sizes.append(request.ByteSize())
        return send(self, request)

    with SimulatedWorld(replace(paired, arrays=(array,), clients=()), seed=1) as world:
        world.launch()
        world.run_until(10.0)
        with mock.patch.object(Replication, "_send", counted):
            taken_s = world.run(write(world.network("writer"), writers, world.clock.now))
    assert bool(sizes) == standby
    print(
        f"\nsimulated, standby {standby}, {writers} writers: {1000 * mean(taken_s):.2f} ms, "
        f"{len(sizes) / WRITES:.2f} calls and {sum(sizes) / WRITES:.0f} bytes to the standby"
    )


@pytest.mark.parametrize("standby", ["false", "true"])
def test_live_writes(standby: str, tmp_path: Path) -> None:
    file = tmp_path / "writes.yaml"
    file.write_text(DATACENTER.format(standby=standby))
    with launched(str(file)) as measured:

        async def written(writers: int) -> list[float]:
            network = LiveNetwork(measured.state.addresses.__getitem__)
            try:
                return await write(network, writers, time.perf_counter)
            finally:
                await network.close()

        for writers in (1, 32):
            before = measured.cpu_s()
            taken_s = asyncio.run(written(writers))
            used_s = {name: now_s - before[name] for name, now_s in measured.cpu_s().items()}
            each = ", ".join(
                f"{name.rpartition(' ')[0]} {1000 * its_s / WRITES:.2f} ms"
                for name, its_s in used_s.items()
                if its_s >= 0.05 * max(used_s.values())
            )
            print(
                f"\nlive, standby {standby}, {writers} writers: median "
                f"{1000 * median(taken_s):.2f} ms; processor time of a write: {each}"
            )


@pytest.mark.parametrize("standby_vrm", [False, True], ids=["one-vrm", "two-vrms"])
@pytest.mark.parametrize("scenario", SCENARIOS)
def test_random_faults(scenario: str, standby_vrm: bool) -> None:
    found = {
        seed: run_array_trial(seed, scenario, standby_vrm=standby_vrm).found
        for seed in range(trials(10))
    }
    assert not {seed: text for seed, text in found.items() if text}
