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
from cluster.rpc.v1 import common_pb2, snapshots_pb2, volumes_pb2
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
        if wanted.on_crash:
            spec.on_guest_fault, spec.on_guest_fault_given = _ON_CRASH[wanted.on_crash], True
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
        try:
            for path in disks:
                await self._attach_one(vm, PurePosixPath(path).name)
        except Refused, LibvirtError:
            await self.delete(vm)
            raise

    async def _attach_one(self, vm: str, volume: str, index: int | None = None) -> None:
        order = volumes_pb2.AttachVolumeOrder(
            request_id=self._manager.new_id(), vm=vm, volume=volume, index=index
        )
        await self._manager.do(lambda vrm: vrm.volumes.AttachVolume, order)

    async def delete(self, vm: str, *, keep_volumes: bool = True) -> None:
        """Delete a VM. Its volumes stay as those of libvirt do; after a refusal it has them all."""
        await self._check_deletable(vm)
        query = volumes_pb2.ListVolumesQuery(vm=vm, without_use=True)
        found = await self._manager.ask(lambda vrm: vrm.volumes.ListVolumes, query)
        volumes = sorted(found.volumes if keep_volumes else (), key=lambda each: each.index)
        detached: list[volumes_pb2.VolumeEntry] = []
        try:
            for volume in reversed(volumes):  # the first one decides on the VM until the end
                order = volumes_pb2.DetachVolumeOrder(
                    request_id=self._manager.new_id(), volume=volume.id, vm=vm
                )
                await self._manager.do(lambda vrm: vrm.volumes.DetachVolume, order)
                detached.append(volume)
            await self._manager.do(lambda vrm: vrm.vms.DeleteVm, self._manager.order(vm))
        except Refused, LibvirtError:
            for volume in reversed(detached):
                await self._attach_one(vm, volume.id, volume.index)
            raise

    async def _check_deletable(self, vm: str) -> None:
        """Raise ``Refused`` for the usual reasons, before any volume is detached."""
        found = await self._manager.vm(vm)
        name = found.spec.name
        if found.state != common_pb2.VM_STATE_STOPPED or found.failing_over:
            raise Refused(f"cannot undefine {name}, which is hibernated or about to start")
        query = snapshots_pb2.ListVmSnapshotsRequest(vm=vm)
        if (await self._manager.ask(lambda vrm: vrm.snapshots.ListVmSnapshots, query)).snapshots:
            raise Refused(
                f"cannot undefine {name}, which has snapshots; 'fusion vm snapshot delete' "
                "removes them"
            )

    async def change(self, vm: str, wanted: Wanted) -> None:
        """Give a VM the definition that a client wants, and its size from the next start on."""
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
            at_restart=True,
            definition=definition,
        )
        await self._manager.do(lambda vrm: vrm.vms.ReconfigureVm, order)
