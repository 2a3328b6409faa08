"""Real programs of a live datacenter: their supervisor, as a child of the launcher."""

from __future__ import annotations

import asyncio
import time
from contextlib import suppress

import grpc

from cluster.live.launch.first_failure import first_failure
from cluster.live.launch.preparation import PreparedLaunch
from cluster.live.launch.run_record import RunRecord
from cluster.live.network.reachability import RecordedReachability
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.saved_datacenter import SavedTopology
from cluster.live.timing.shared_clock import SharedClock
from cluster.live.timing.status import status_of
from cluster.programs.process import SupervisorProcess
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import Lane
from fusion.errors import FusionError
from fusion.programs.facts import ListedVm
from fusion.spec import Datacenter
from fusion.vms.states import vm_number

#: Wall time between two messages with the time, and between two checks of the VRM's VMs.
_TIME_S, _INVENTORY_S = 0.02, 0.5
_ANSWER_S = 5.0


class RealPrograms:
    """Starts before the hosts, which then send it their facts. Raises ``Refused``."""

    def __init__(self, datacenter: Datacenter, record: RunRecord, prepared: PreparedLaunch) -> None:
        self.supervisor = SupervisorProcess(
            datacenter, record.folder, prepared.published, prepared.variables
        )
        self._record = record

    async def run(self, network: Network) -> None:
        """Run until cancelled. Raises ``FusionError`` when the supervisor has ended."""
        await first_failure(
            self.supervisor.watch(),
            self._send_time(),
            self._send_faults(),
            self._send_inventory(network),
        )

    async def _send_time(self) -> None:
        clock = self._record.clock
        assert isinstance(clock, SharedClock), "programs run on one machine"
        before_s = 0.0  # waits of the launch
        while True:
            status = status_of(clock)
            waited_s = status.starting_s + status.behind_s + status.stalled_s
            if self._record.state.phase != "up":
                before_s = waited_s
            self.supervisor.set_time(
                clock.now(),
                paused=status.paused or status.waits_for_disk,
                waited_s=max(0.0, waited_s - before_s),
                until_s=clock.page.granted_s,
            )
            await asyncio.sleep(_TIME_S)

    async def _send_faults(self) -> None:
        """Follow the recorded faults, as the processes of hosts do."""
        folder, clock = self._record.folder, self._record.clock
        book = FaultRegistry(folder)
        topology = SavedTopology(folder)
        reachability = RecordedReachability(topology, lambda: self._record.state)
        sent: list[Lane] = []
        known: list[Fault] = []
        while True:
            await asyncio.sleep(_TIME_S)
            checked_s = time.monotonic()  # noqa: TID251 - the supervisor's lateness is real
            with suppress(FusionError):  # a damaged record changes nothing
                active = book.active(clock.now()) if book.is_used() else []
                has_changed = reachability.update(active, clock.now())
                lanes = reachability.service_lanes.faulty() if has_changed else sent
                if lanes != sent:
                    self.supervisor.set_lanes(lanes, checked_s)
                    sent = lanes
                faults = [each.fault for each in active]
                if has_changed or faults != known:
                    self.supervisor.set_storage_faults(faults, topology.read())
                    known = faults
            self.supervisor.confirm_faults(checked_s)

    async def _send_inventory(self, network: Network) -> None:
        revision = ""
        while True:
            await asyncio.sleep(_INVENTORY_S)
            checked_s = time.monotonic()  # noqa: TID251 - the supervisor compares real instants
            with suppress(grpc.aio.AioRpcError):  # the VRM is away
                ask = VrmStub(network.channel(VRM)).ListVms
                query = vrm_pb2.ListVmsQuery(without_use=True, revision=revision)
                if (present := (await ask(query, timeout=_ANSWER_S)).revision) != revision:
                    query = vrm_pb2.ListVmsQuery(without_use=True, ports=True)
                    self.supervisor.set_inventory(_listed(await ask(query, timeout=_ANSWER_S)))
                    revision = present
                self.supervisor.confirm_inventory(checked_s)


def _listed(answer: vrm_pb2.ListVmsAnswer) -> list[ListedVm]:
    addresses: dict[int, str] = {}
    for status in answer.ports:
        addresses.setdefault(status.port.vm_number, next(iter(status.port.addresses), ""))
    return [
        ListedVm(
            vm_number(vm.id),
            vm.spec.name,
            vm.state == common_pb2.VM_STATE_STOPPED,
            vm.epoch,
            addresses.get(vm_number(vm.id), ""),
        )
        for vm in answer.vms
    ]
