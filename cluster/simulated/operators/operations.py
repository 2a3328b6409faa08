"""Random actions of operators, drawn from a seed and sent through the VRM's public API."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace

import grpc
import numpy as np

from cluster.rpc.convert import vm_to_message
from cluster.rpc.enumerations import COMPRESSION_OF
from cluster.rpc.errors import NO_ANSWER, management_refusal
from cluster.rpc.v1 import common_pb2, network_pb2, network_pb2_grpc, vrm_pb2, vrm_pb2_grpc
from cluster.rpc.v1.rolling_pb2_grpc import RollingMaintenanceStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators import (
    balancing_orders,
    host_orders,
    roll_orders,
    snapshot_orders,
    vrm_pair_orders,
)
from cluster.simulated.operators.administration_orders import ADMINISTRATION, AdministrationOrders
from cluster.simulated.operators.clone_orders import CloneOrders
from cluster.simulated.operators.datastore_orders import GROWTH, DatastoreOrders
from cluster.simulated.operators.disk_load_orders import LIMITING, LOADS, DiskLoadOrders
from cluster.simulated.operators.fault_tolerance_orders import PAIRS, FaultToleranceOrders
from cluster.simulated.operators.guest_cluster_orders import TAKEOVERS, GuestClusterOrders
from cluster.simulated.operators.hibernation_plan_orders import HibernationPlanOrders
from cluster.simulated.operators.hot_plug_orders import MEMORY, HotPlugOrders
from cluster.simulated.operators.move_orders import MOVES, MoveOrders
from cluster.simulated.operators.operator_action import OperatorAction, OrdersPart
from cluster.simulated.operators.shared_orders import WITH_SHARING, SharedOrders
from cluster.simulated.operators.snapshot_orders import SnapshotOrders
from cluster.simulated.operators.transfer_orders import TransferOrders
from cluster.simulated.operators.volume_orders import VolumeOrders
from fusion.networks.gateway import GATEWAY
from fusion.spec import (
    GIB,
    Bursts,
    CpuQos,
    Datacenter,
    LaunchedDatacenter,
    VmSpec,
)

FORCE, SAFE = common_pb2.STOP_MODE_FORCE, common_pb2.STOP_MODE_SAFE

#: Kinds of actions, with their weights.
KINDS = {
    "start": 26,
    "stop": 14,
    "force-stop": 10,
    "reboot": 6,
    "force-reboot": 4,
    "pause": 7,
    "resume": 8,
    "set-cpu": 12,
    "create": 8,
    "delete": 5,
}

#: Starts on a named host, for tests that are about them.
NAMED_STARTS = {"start-there": 26}

#: Further kinds where VMs have volumes: only those can migrate, or hibernate.
MIGRATIONS = {
    "migrate": 30,
    "cancel": 6,
    "hibernate": 10,
    "wake": 8,
    "evacuate": 2,
    "bring-back": 6,
}

#: Further kinds in datacenters with a distributed switch.
NETWORKS = {
    "set-port": 8,
    "set-rules": 4,
    "set-binding": 2,
}

#: Parts that perform further kinds; a capability adds its own here.
PARTS: tuple[type[OrdersPart], ...] = (
    SnapshotOrders,
    CloneOrders,
    TransferOrders,
    VolumeOrders,
    SharedOrders,
    MoveOrders,
    HibernationPlanOrders,
    DiskLoadOrders,
    FaultToleranceOrders,
    HotPlugOrders,
    GuestClusterOrders,
    DatastoreOrders,
)

#: Kinds for runs that are about the states of VMs: hibernation, snapshots, clones, volumes and
#: exports, with what disturbs them.
IMAGES = {
    "start": 16,
    "stop": 10,
    "force-stop": 5,
    "pause": 1,
    "resume": 2,
    "create": 2,
    "delete": 8,
    "migrate": 8,
    "cancel": 6,
    "hibernate": 12,
    "wake": 14,
    **{kind: weight for part in PARTS for kind, weight in part.KINDS.items()},
}

_MIXES: Mapping[str, Mapping[str, int]] = {
    "images": IMAGES,
    "loads": LOADS,
    "limits": LOADS | LIMITING,
    "pairs": PAIRS,
    "sharing": WITH_SHARING,
    "memory": MEMORY,
    "storage": WITH_SHARING | GROWTH | LIMITING | MOVES | TAKEOVERS,
}

SWITCH_ARRAY = "switch-array"

#: Every kind of action there is. Weights are evened out, and starts keep most VMs running.
EVERYTHING = "everything"
_ALL_KINDS = (
    *(KINDS, NAMED_STARTS, MIGRATIONS, NETWORKS, ADMINISTRATION, vrm_pair_orders.KINDS),
    *(balancing_orders.KINDS, [SWITCH_ARRAY], *_MIXES.values()),
)
_RARE = dict.fromkeys(("delete", "empty-datastore", "evacuate", "pause", "unprotect"), 1)

#: Sets of kinds by name, for ``--orders-for``.
MIXES: Mapping[str, Mapping[str, int]] = {
    **_MIXES,
    "hosts": KINDS | MIGRATIONS | host_orders.KINDS,
    "rolls": KINDS | MIGRATIONS | roll_orders.KINDS,
    EVERYTHING: {kind: 3 for kinds in _ALL_KINDS for kind in kinds}
    | ADMINISTRATION
    | _RARE
    | dict.fromkeys(host_orders.KINDS | roll_orders.KINDS, 1)
    | {"start": 24, "resume": 6, "wake": 6, "migrate": 9, "attach": 8, "create-volume": 6},
}

#: Time limit of a call in heartbeat intervals, and retries of a call without a response.
TIMEOUT_INTERVALS = 2.0
RETRIES = 3

#: Share of the hosts that are evacuated at times.
EVACUATED_SHARE = 0.25

#: Number of recent migrations from which one is chosen to be cancelled.
RECENT = 3


class Operations:
    """Performs actions at exponentially distributed intervals, without waiting for earlier ones.

    VMs are picked from those of the file, ``more_vms`` and those created here, at times the same
    one twice in a row.

    The hosts that are evacuated are always the same few, so that there is room for all VMs
    whenever the actions end. Refusals are accepted; a call without a response is retried with
    its request id. ``kinds`` are the weights of the kinds of actions; by default all are used.
    ``outcomes`` counts the responses by kind and status.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        network: Network,
        clock: Clock,
        rng: np.random.Generator,
        *,
        mean_gap_s: float,
        kinds: Mapping[str, int] | None = None,
        more_vms: Sequence[str] = (),
    ) -> None:
        self._datacenter = LaunchedDatacenter(datacenter)
        #: Empty unless the VRM has a standby.
        self.accepted = vrm_pair_orders.AcceptedOrders(network)
        self._network = network = self.accepted if datacenter.standby_vrm else network
        self._clock = clock
        self._rng = rng
        self._mean_gap_s = mean_gap_s
        self._limit_s = TIMEOUT_INTERVALS * datacenter.heartbeat_interval_s
        self._templates = _templates(datacenter)
        # With the VMs of the VRM stopped, all further actions would be refused.
        names = (*(vm.spec.name for vm in datacenter.vms), *more_vms)
        self._vms = [name for name in names if name not in datacenter.manager.vms]
        self._last_picked = ""
        self._has_local = any(array.local for array in datacenter.arrays)
        self._on_local = {vm.spec.name for vm in datacenter.vms if vm.spec.local_host}
        self._kinds = kinds or _kinds(datacenter)
        self._groups = [*(datacenter.network.security_groups if datacenter.network else ())]
        groups = datacenter.network.port_groups if datacenter.network else ()
        self._port_groups = [name for name in groups if name != GATEWAY]
        self._balancing = balancing_orders.BalancingOrders(datacenter, network)
        self._administration = AdministrationOrders(datacenter, network)
        parts = [part(network) for part in PARTS]
        self._parts = {kind: part for part in parts for kind in part.KINDS}
        self._hosts = [host.name for host in datacenter.hosts]
        self._evacuated = self._hosts[: max(1, int(EVACUATED_SHARE * len(self._hosts)))]
        self._host_orders = host_orders.HostOrders(network, self._hosts, self._evacuated)
        self._moves: list[str] = []  # tasks that move VMs, including those that have ended
        self.outcomes: Counter[tuple[str, str]] = Counter()
        self.last_order_s = 0.0

    async def run(self, until_s: float) -> None:
        """Perform actions until ``until_s``; return when the last call is over."""
        async with asyncio.TaskGroup() as calls:
            number = 0
            while True:
                gap_s = float(self._rng.exponential(self._mean_gap_s))
                if self._clock.now() + gap_s >= until_s:
                    return
                await self._clock.sleep(gap_s)
                number += 1
                calls.create_task(self._perform(self._draw(f"operator-{number}")))

    def _draw(self, request_id: str) -> OperatorAction:
        weights = np.array(list(self._kinds.values()), dtype=np.float64)
        kind = int(self._rng.choice(len(weights), p=weights / weights.sum()))
        pick, amount, weight = self._rng.random(3).tolist()
        return OperatorAction(list(self._kinds)[kind], request_id, pick, amount, weight)

    async def _perform(self, action: OperatorAction) -> None:
        subject = self._pick(action)
        stub = vrm_pb2_grpc.VrmStub(self._network.channel(VRM))
        self.last_order_s = self._clock.now()
        for _ in range(RETRIES + 1):
            try:
                if action.kind in NETWORKS:
                    await self._change_network(action, subject)
                elif action.kind in balancing_orders.KINDS:
                    await self._balancing.perform(
                        action.kind, action.pick, action.amount, self._limit_s
                    )
                elif action.kind in (*vrm_pair_orders.KINDS, SWITCH_ARRAY):
                    await self._switch_over(action)
                elif action.kind in host_orders.KINDS:
                    await self._host_orders.perform(action, self._limit_s)
                elif action.kind in roll_orders.KINDS:
                    await self._roll(action)
                elif action.kind in ADMINISTRATION:
                    await self._administration.perform(action, subject, self._limit_s)
                elif action.kind in self._parts:
                    part = self._parts[action.kind]
                    self._vms += await part.perform(action, subject, self._limit_s)
                    self.last_order_s = self._clock.now()  # transfers take long
                else:
                    await self._call(stub, action, subject)
                self.outcomes[action.kind, "OK"] += 1
                return
            except grpc.aio.AioRpcError as failure:
                self.outcomes[action.kind, failure.code().name] += 1
                if failure.code() not in NO_ANSWER or management_refusal(failure):
                    return
            self.last_order_s = self._clock.now()
            await self._clock.sleep(self._datacenter.heartbeat_interval_s)

    async def _switch_over(self, action: OperatorAction) -> None:
        """Have the nodes of the VRM or of an array change their roles, if there are two."""
        if action.kind == SWITCH_ARRAY:
            paired = [array.nodes for array in self._datacenter.arrays if array.standby]
            for nodes in paired[int(action.pick * len(paired)) :][:1]:
                await vrm_pair_orders.switch_over(self._network, self._limit_s, nodes)
        elif self._datacenter.standby_vrm:
            await vrm_pair_orders.switch_over(self._network, self._limit_s)

    def _pick(self, action: OperatorAction) -> str:
        """Return the host or VM of ``action``."""
        match action.kind:
            case "evacuate" | "bring-back":
                return _one_of(self._evacuated, action.pick)
            case _:
                return self._pick_vm(action)

    def _pick_vm(self, action: OperatorAction) -> str:
        """Return a VM; a fifth of the actions are about the last one."""
        if action.pick >= 0.8 and self._last_picked:
            return self._last_picked
        if not self._vms:
            return "none"
        self._last_picked = self._vms[int(action.pick / 0.8 * len(self._vms)) % len(self._vms)]
        return self._last_picked

    async def _call(self, stub: vrm_pb2_grpc.VrmStub, action: OperatorAction, vm: str) -> None:
        request = vrm_pb2.VmOrder(request_id=action.request_id, vm=vm)
        match action.kind:
            case "start" | "start-there":
                if action.kind == "start-there":
                    request.host = _one_of(self._hosts, action.amount)
                await stub.StartVm(request, timeout=self._limit_s)
            case "stop" | "force-stop":
                request.mode = FORCE if action.kind == "force-stop" else SAFE
                await stub.StopVm(request, timeout=self._limit_s)
            case "reboot" | "force-reboot":
                request.mode = FORCE if action.kind == "force-reboot" else SAFE
                await stub.RebootVm(request, timeout=self._limit_s)
            case "pause" | "resume" | "hibernate" | "wake":
                await self._suspend(stub, action.kind, request)
            case "delete":
                await stub.DeleteVm(request, timeout=self._limit_s)
                if vm in self._vms:
                    self._vms.remove(vm)
            case "create":
                await self._create(stub, action)
            case "migrate":
                await self._migrate(stub, action, vm)
            case "cancel":
                await self._cancel(stub, action)
            case "evacuate" | "bring-back":
                await self._maintain(stub, action, host=vm)
            case "set-cpu":
                settings = vrm_pb2.SetVmCpuOrder(
                    request_id=action.request_id,
                    vm=vm,
                    shares=1 + int(4000 * action.weight**2),
                    limit_mhz=1000.0 + round(3000 * action.weight) if action.pick < 0.4 else 0.0,
                    reservation_mhz=round(900 * action.amount),
                )
                await stub.SetVmCpu(settings, timeout=self._limit_s)

    async def _suspend(
        self, stub: vrm_pb2_grpc.VrmStub, kind: str, request: vrm_pb2.VmOrder
    ) -> None:
        method = {
            "pause": stub.PauseVm,
            "resume": stub.ResumeVm,
            "hibernate": stub.HibernateVm,
            "wake": stub.WakeVm,
        }[kind]
        task = await method(request, timeout=self._limit_s)
        if kind in ("hibernate", "wake"):
            self._moves.append(task.id)

    async def _change_network(self, action: OperatorAction, vm: str) -> None:
        """Change a port, the rules of a security group, or the binding of a port group."""
        stub = network_pb2_grpc.NetworksStub(self._network.channel(VRM))
        if action.kind == "set-port" or not (self._groups and self._port_groups):
            port = network_pb2.SetPortRequest(name=vm, down=action.amount < 0.5)
            if action.pick < 0.4 and self._port_groups:  # the specification of the VM follows
                port.port_group = _one_of(self._port_groups, action.amount)
                port.mask.paths.append("port_group")
            await stub.SetPort(port, timeout=self._limit_s)
            return
        if action.kind == "set-binding":
            name = _one_of(self._port_groups, action.pick)
            group = network_pb2.PortGroup(name=name, dynamic=action.amount < 0.5)
            change = network_pb2.PutPortGroupRequest(port_group=group, replace=True)
            change.mask.paths.append("dynamic")
            await stub.PutPortGroup(change, timeout=self._limit_s)
            return
        rule = network_pb2.SecurityRule(protocol="tcp", ports="80", refuse=action.amount < 0.5)
        request = network_pb2.PutSecurityGroupRequest(
            security_group=network_pb2.SecurityGroup(
                name=_one_of(self._groups, action.pick), rules=[rule]
            ),
            replace=True,
        )
        await stub.PutSecurityGroup(request, timeout=self._limit_s)

    async def _create(self, stub: vrm_pb2_grpc.VrmStub, action: OperatorAction) -> None:
        template = self._templates[int(action.pick * len(self._templates))]
        # The name comes from the request, so that a retry after a lost response asks for the same
        # VM.
        name = f"made-{action.request_id.removeprefix('operator-')}"
        spec = replace(
            template, name=name, memory_bytes=int(template.memory_bytes * (0.5 + action.amount))
        )
        request = vrm_pb2.CreateVmRequest(
            request_id=action.request_id, spec=vm_to_message(spec), start=action.amount < 0.7
        )
        await stub.CreateVm(request, timeout=self._limit_s)
        self._vms.append(name)

    async def _migrate(self, stub: vrm_pb2_grpc.VrmStub, action: OperatorAction, vm: str) -> None:
        """Migrate to a random host or, in half of the cases, to the best one."""
        compression = list(COMPRESSION_OF)[int(action.weight * len(COMPRESSION_OF))]
        migration = vrm_pb2.MigrateVmOrder(
            request_id=action.request_id,
            vm=vm,
            host=_one_of(self._hosts, 2 * action.amount) if action.amount < 0.5 else "",
            settings=common_pb2.MigrationSettings(
                compression=compression, with_disks=vm in self._on_local
            ),
        )
        task = await stub.MigrateVm(migration, timeout=self._limit_s)
        self._moves.append(task.id)

    async def _cancel(self, stub: vrm_pb2_grpc.VrmStub, action: OperatorAction) -> None:
        """Cancel one of the last migrations, hibernations, wakes or evacuations, which may have
        ended.
        """
        recent = self._moves[-RECENT:]
        task = _one_of(recent, action.pick) if recent else "none"
        await stub.CancelTask(vrm_pb2.CancelTaskRequest(id=task), timeout=self._limit_s)

    async def _roll(self, action: OperatorAction) -> None:
        stub = RollingMaintenanceStub(self._network.channel(VRM))
        order = roll_orders.roll_order(action, self._hosts)
        order.with_disks = self._has_local
        task = await stub.RollHosts(order, timeout=self._limit_s)
        self._moves.append(task.id)

    async def _maintain(
        self, stub: vrm_pb2_grpc.VrmStub, action: OperatorAction, host: str
    ) -> None:
        """Evacuate a host, or move its VMs back."""
        maintenance = vrm_pb2.MaintenanceOrder(
            request_id=action.request_id,
            host=host,
            vms=vrm_pb2.VMS_OF_HOST_MIGRATE,
            bring_back=action.kind == "bring-back",
        )
        if self._has_local:
            maintenance.vms = vrm_pb2.VMS_OF_HOST_MIGRATE_WITH_DISKS
        if action.kind == "evacuate":
            task = await stub.EnterMaintenance(maintenance, timeout=self._limit_s)
        else:
            task = await stub.LeaveMaintenance(maintenance, timeout=self._limit_s)
        self._moves.append(task.id)


def _kinds(datacenter: Datacenter) -> Mapping[str, int]:
    """Return all kinds of actions that are possible in ``datacenter``."""
    kinds = KINDS | MIGRATIONS | snapshot_orders.PLAIN if datacenter.arrays else KINDS
    kinds = kinds | NETWORKS if datacenter.network is not None else kinds
    kinds = kinds | vrm_pair_orders.KINDS if datacenter.standby_vrm else kinds
    kinds = kinds | TAKEOVERS if datacenter.guest_clusters else kinds
    return kinds | balancing_orders.kinds_for(datacenter)


def _one_of(names: list[str], share: float) -> str:
    return names[int(share * len(names))]


def _templates(datacenter: Datacenter) -> list[VmSpec]:
    """Return models for new VMs: those of the file, or small ones where it has none."""
    templates = [replace(vm.spec, boot_s=min(vm.spec.boot_s, 30.0)) for vm in datacenter.vms]
    return templates or [
        VmSpec(
            name="",
            cluster=cluster.name,
            vcpus=2,
            vcpu_mhz=2000.0,
            memory_bytes=4 * GIB,
            cpu=CpuQos(shares=2000),
            workload=Bursts(10.0, 90.0, 60.0, 20.0),
        )
        for cluster in datacenter.clusters
    ]
