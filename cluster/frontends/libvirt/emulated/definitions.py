"""VMs that clients define, change and delete."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import PurePosixPath

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.machines import Refused, Wanted
from cluster.frontends.libvirt.protocol.errors import LibvirtError
from cluster.frontends.libvirt.uuids import uuid_text
from cluster.frontends.usual_vm import usual_vm
from cluster.rpc.v1 import common_pb2, volumes_pb2
from cluster.rpc.v1 import vrm_pb2 as pb
from fusion.spec import HostSpec
from fusion.vms.states import vm_number

_ON_CRASH = {
    "restart": common_pb2.GUEST_FAULT_RESPONSE_RESTART,
    "destroy": common_pb2.GUEST_FAULT_RESPONSE_STOP,
    "preserve": common_pb2.GUEST_FAULT_RESPONSE_LEAVE,
}


class Definitions:
    """Creates VMs that are bound to one host, since clients look for them there only."""

    def __init__(self, manager: Manager, host: HostSpec) -> None:
        self._manager = manager
        self._host = host

    async def create(self, wanted: Wanted) -> int:
        """Create a VM that is off, and return its number."""
        spec = usual_vm(wanted.name, self._host.cluster)
        spec.pinned_to = self._host.name
        spec.vcpus, spec.memory_bytes = wanted.vcpus, wanted.memory_kib << 10
        for card in wanted.cards:
            spec.vnics.add(port_group=card.network, mac=card.mac)
        spec.disk_device = "emulated" if wanted.emulated_disks else ""
        spec.on_guest_fault = _ON_CRASH[wanted.on_crash]
        if wanted.uuid is not None:
            spec.labels.add(name="uuid", value=uuid_text(wanted.uuid))
        order = pb.CreateVmRequest(
            request_id=self._manager.new_id(),
            spec=spec,
            without_volumes=bool(wanted.disks),
            definition=wanted.definition,
        )
        task = await self._manager.do(lambda vrm: vrm.vms.CreateVm, order)
        await self._attach(task.entity, wanted.disks)
        return vm_number(task.entity)

    async def _attach(self, vm: str, disks: Sequence[str]) -> None:
        """Attach the volumes of a new VM, which is deleted if it cannot have one of them."""
        for place, path in enumerate(disks):
            order = volumes_pb2.AttachVolumeOrder(
                request_id=self._manager.new_id(), vm=vm, volume=_volume_at(path)
            )
            try:
                await self._manager.do(lambda vrm: vrm.volumes.AttachVolume, order)
            except (Refused, LibvirtError):
                await self.delete(vm, disks[:place])
                raise

    async def delete(self, vm: str, disks: Sequence[str]) -> None:
        """Delete a VM. Its volumes, given by their paths, stay as those of libvirt do."""
        for path in reversed(disks):  # the first one decides on the VM until the end
            order = volumes_pb2.DetachVolumeOrder(
                request_id=self._manager.new_id(),
                volume=_volume_at(path),
                vm=vm,
                drop_snapshots=True,
            )
            await self._manager.do(lambda vrm: vrm.volumes.DetachVolume, order)
        await self._manager.do(lambda vrm: vrm.vms.DeleteVm, self._manager.order(vm))

    async def change(self, vm: str, wanted: Wanted) -> None:
        """Give a VM the size and the definition that a client wants."""
        spec = common_pb2.VmSpec(vcpus=wanted.vcpus, memory_bytes=wanted.memory_kib << 10)
        await self._reconfigure(vm, spec, ["vcpus", "memory_bytes"], wanted.definition)

    async def set_ha(self, vm: str, *, on: bool) -> None:
        await self._reconfigure(vm, common_pb2.VmSpec(ha=on), ["ha"])

    async def _reconfigure(
        self, vm: str, spec: common_pb2.VmSpec, paths: list[str], definition: str | None = None
    ) -> None:
        order = pb.ReconfigureVmOrder(
            request_id=self._manager.new_id(),
            vm=vm,
            spec=spec,
            mask=FieldMask(paths=paths),
            definition=definition,
        )
        await self._manager.do(lambda vrm: vrm.vms.ReconfigureVm, order)


def _volume_at(path: str) -> str:
    """Return the identity of the volume that clients know by ``path``."""
    return PurePosixPath(path).name
