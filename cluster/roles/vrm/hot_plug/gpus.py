"""Orders to give VMs a GPU, and the use of GPUs by host."""

from __future__ import annotations

import numpy as np
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.configuration import VmConfiguration
from cluster.rpc.convert import gpus_to_message
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import devices_pb2 as pb
from cluster.telemetry.metrics.vrm_gpus import GpusInUse
from fusion.base.reasons import LackOfRoom, ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.hosts.gpus.room import listed
from fusion.hosts.gpus.sharing import fair_shares
from fusion.vms.states import ON_HOST

_MASK = FieldMask(paths=["gpu", "gpu_shared", "gpu_percent"])


class GpuOrders:
    """Changes the GPU in the specification of a VM. No guest takes one while it runs."""

    def __init__(self, inventory: Inventory, configuration: VmConfiguration) -> None:
        self._inventory = inventory
        self._configuration = configuration

    @property
    def _with_gpus(self) -> list[Host]:
        return [host for host in self._inventory.present_hosts if host.spec.gpus is not None]

    def attach(self, vm: Vm, order: pb.AttachGpuOrder) -> Task:
        """Give ``vm`` a GPU. Raises ``InvalidInput``, and ``Refused`` if all are in use."""
        if not order.gpu:
            raise InvalidInput("gpu: specify the model, for example a40")
        has = self._configuration.spec_after_restart(vm).gpu
        if has:
            raise Refused(f"gpu: VM {vm.title} already has a GPU ({has}); detach it first")
        if vm.spec.cluster not in listed(host.spec for host in self._with_gpus):
            raise Refused(
                blocked_by(
                    ObstacleKind.DEVICE,
                    f"gpu: no host in cluster {vm.spec.cluster} has GPUs; add them under the "
                    "hosts' gpus key in the datacenter file",
                )
            )
        if not order.shared:
            self._check_free(vm, order.gpu)
        values = common_pb2.VmSpec(
            gpu=order.gpu,
            gpu_shared=order.shared,
            gpu_percent=order.percent if order.shared else 0.0,
        )
        return self._configuration.reconfigure(vm, values, _MASK, order.request_id)

    def detach(self, vm: Vm, request_id: str) -> Task:
        """Take the GPU from ``vm``. Raises ``Refused`` if it has none."""
        if not self._configuration.spec_after_restart(vm).gpu:
            raise Refused(f"gpu: VM {vm.title} doesn't have a GPU")
        return self._configuration.reconfigure(vm, common_pb2.VmSpec(), _MASK, request_id)

    def in_use(self) -> list[GpusInUse]:
        """Return the use of all GPUs, for metrics."""
        found = []
        for host in self._with_gpus:
            gpus, users = host.spec.gpus, gpus_of(self._inventory, host).users
            assert gpus is not None
            alone = sum(not user.shared for user in users)
            wanted = sum(user.wanted_percent for user in users) / 100.0
            used = sum(user.used_percent for user in users) / 100.0
            for use, there, wants, gets in (
                ("passthrough", gpus.passthrough, float(alone), float(alone)),
                ("shared", gpus.shared, wanted, used),
            ):
                if there:
                    found.append(GpusInUse(host.name, gpus.model, use, there, wants, gets))
        return found

    def _check_free(self, vm: Vm, model: str) -> None:
        """Raise ``Refused`` if other VMs have all GPUs of a ``model`` in the cluster of ``vm``."""
        figures = self._inventory.host_figures
        hosts = [
            host
            for host in self._inventory.hosts_of(vm.spec.cluster)
            if host.spec.gpus is not None
            and host.spec.gpus.model == model
            and host.spec.gpus.passthrough
        ]
        if hosts and all(figures.gpus[host.row] <= figures.gpus_used[host.row] for host in hosts):
            there = (vm for host in hosts for vm in self._inventory.vms_on(host))
            users = [vm.name for vm in there if vm.spec.passthrough_gpu == model]
            raise Refused(
                LackOfRoom(
                    f"gpu: all {model} GPUs in cluster {vm.spec.cluster} are in use by "
                    f"{', '.join(users)}; detach one first, or attach a shared one"
                )
            )


def gpus_of(inventory: Inventory, host: Host) -> pb.GpusOfHost:
    """Return the GPUs of ``host``, and what each of its VMs gets of them now."""
    answer = pb.GpusOfHost(host=host.name, gpus=gpus_to_message(host.spec.gpus))
    vms = [vm for vm in inventory.vms_on(host) if vm.spec.gpu and vm.state in ON_HOST]
    demand_mhz = inventory.usage.vms.cpu_demand_mhz[[vm.number for vm in vms]]
    full_mhz = np.array([vm.spec.cpu_mhz for vm in vms])
    part = np.array([vm.spec.gpu_percent / 100.0 for vm in vms])
    wanted = np.minimum(demand_mhz / full_mhz, 1.0) * part  # 0 for those with a GPU of their own
    count = host.spec.gpus.shared if host.spec.gpus is not None else len(vms)
    row = np.zeros(len(vms), dtype=np.int64)
    got = fair_shares(np.array([count]), row, wanted)
    for vm, wants, gets in zip(vms, wanted.tolist(), got.tolist(), strict=True):
        answer.users.add(
            vm=vm.name,
            shared=vm.spec.gpu_shared,
            wanted_percent=100.0 * wants,
            used_percent=100.0 * gets,
        )
    return answer
