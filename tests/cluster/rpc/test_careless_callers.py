"""What no caller of this project would send: it is refused by its field, and all goes on."""

from __future__ import annotations

import math

import grpc
import pytest

from cluster.rpc.convert import vm_to_message
from cluster.rpc.figures import to_message
from cluster.rpc.v1 import common_pb2, registry_pb2, vrm_pb2
from cluster.rpc.v1 import service_pb2 as service
from cluster.rpc.v1 import storage_pb2 as storage
from cluster.runtime.network import Plane
from cluster.simulated.network.channel import SimulatedChannel
from cluster.simulated.network.network import SimulatedNetwork
from fusion.errors import NotFound
from tests.support.availability.ha_world import in_a_datacenter, stored
from tests.support.storage import array_world
from tests.support.worlds import gateway_world
from tests.support.worlds.virtual_time import in_virtual_time
from tests.support.worlds.vrm_world import RUNNING, World, vm

HUGE = (1 << 64) - 1
NOTHING: common_pb2.VmState.ValueType = 77  # type: ignore[assignment]  # of any enumeration


def created(**changes: object) -> vrm_pb2.CreateVmRequest:
    """An order to make a VM that is as it should be, but for ``changes``."""
    spec = common_pb2.VmSpec()
    spec.CopyFrom(vm_to_message(vm("new")))
    spec.MergeFrom(common_pb2.VmSpec(**changes))  # type: ignore[arg-type]
    return vrm_pb2.CreateVmRequest(spec=spec, start=True)


STEPS = common_pb2.Workload(step=common_pb2.Workload.Step(from_s=[0.0, 9.0], percent=[5.0]))
HECTIC = common_pb2.Workload(
    bursts=common_pb2.Workload.Bursts(mean_gap_s=1e-9, mean_burst_s=1e-9, peak_percent=50.0)
)
FAR_OFF = common_pb2.Workload(sine=common_pb2.Workload.Sine(period_s=1e-9, phase_s=1e300))

ORDERS = [
    ("PowerHost", vrm_pb2.PowerHostOrder(host="cna-01", action=NOTHING), "action: 77"),  # type: ignore[arg-type]
    ("EnterMaintenance", vrm_pb2.MaintenanceOrder(host="cna-01", vms=NOTHING), "vms: 77"),  # type: ignore[arg-type]
    ("CreateVm", created(restart_priority=NOTHING), "restart_priority: 77"),
    ("CreateVm", created(vnics=[common_pb2.Vnic(network="n", kind=NOTHING)]), "vnics.kind: 77"),  # type: ignore[arg-type]
    ("CreateVm", created(workload=STEPS), "have different lengths"),
    (
        "CreateVm",
        created(memory=common_pb2.GuestMemory(write_set_bytes=[1])),
        "have different lengths",
    ),
    (
        "CreateVm",
        created(memory=common_pb2.GuestMemory(random_share=math.nan)),
        "vm.memory_profile: the shares in the mix add up to nan",
    ),
    ("CreateVm", created(workload=HECTIC), "workload.mean_gap: 1e-09 s is too short"),
    ("CreateVm", created(workload=FAR_OFF), "workload.phase: 1e+300 is not a valid duration"),
    ("CreateVm", created(vcpu_mhz=0.5), "did you mean 0.5GHz?"),
]


def vm_rows(**columns: list[int]) -> registry_pb2.VmRows:
    """One VM as a host tells of it, but for ``columns``."""
    usual = {"vm_number": [1], "host_row": [0], "state": [int(RUNNING)], "epoch": [1]}
    return registry_pb2.VmRows(figures=to_message([1.0], [1.0], [0.0]), **(usual | columns))  # type: ignore[arg-type]


def registered(incarnation: int = 2, sequence: int = 9, **columns: list[int]) -> object:
    spec = common_pb2.HostSpec(name="cna-01")
    entry = registry_pb2.RegisterRequest.Host(spec=spec, incarnation=incarnation)
    return registry_pb2.RegisterRequest(hosts=[entry], sequence=sequence, vms=vm_rows(**columns))


def reported(memory_used_bytes: int) -> object:
    return registry_pb2.ReportRequest(
        host=["cna-01"],
        incarnation=[1],
        session=[1],
        sequence=9,
        figures=to_message([1.0], [1.0]),
        memory_used_bytes=[memory_used_bytes],
    )


NEWS = [
    ("Register", registered(incarnation=HUGE), "hosts.incarnation: 18446744073709551615"),
    ("Register", registered(sequence=HUGE), "sequence: 18446744073709551615"),
    ("Register", registered(epoch=[HUGE]), "vms.epoch: 18446744073709551615"),
    ("Register", registered(epoch=[]), "columns have different lengths"),
    ("Register", registered(state=[77]), "vms.state: unknown state 77"),
    ("Report", reported(HUGE), "memory_used_bytes: 18446744073709551615"),
]


def test_a_vrm_survives_what_it_is_asked_and_told() -> None:
    async def scenario(world: World) -> None:
        for stub, calls in ((world.stub, ORDERS), (world.registry, NEWS)):
            for method, request, said in calls:
                with pytest.raises(grpc.aio.AioRpcError) as caught:
                    await getattr(stub, method)(request)
                assert caught.value.code() is grpc.StatusCode.INVALID_ARGUMENT, said
                assert said in str(caught.value.details())
        assert await world.state("web-0") == RUNNING

    in_a_datacenter(stored([vm("web-0")], hosts=2), scenario)


def test_an_announcement_of_a_host_that_there_is_not_is_refused(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    speak = SimulatedNetwork.channel

    def as_live(
        self: SimulatedNetwork, peer: str, plane: Plane = Plane.MANAGEMENT
    ) -> SimulatedChannel:
        if peer == "nobody":
            raise NotFound(f"this datacenter has no component called {peer}")
        return speak(self, peer, plane)

    monkeypatch.setattr(SimulatedNetwork, "channel", as_live)

    async def scenario() -> None:
        async with gateway_world.running(gateway_world.World()) as world:
            announced = service.AnnounceRequest(vm_number=1, host="nobody", epoch=2)
            with pytest.raises(grpc.aio.AioRpcError, match="no component called nobody"):
                await world.stub.Announce(announced)
            await world.append(1)

    in_virtual_time(scenario())


def test_to_write_nothing_at_all_is_no_error() -> None:
    async def scenario() -> None:
        async with array_world.running() as world:
            await world.stub.WriteTogether(storage.WriteTogetherRequest())

    in_virtual_time(scenario())
