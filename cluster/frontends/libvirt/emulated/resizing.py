"""Sizes of VMs, which libvirt keeps apart for the running VM and for its next start."""

from __future__ import annotations

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.machines import Refused, Size
from cluster.rpc.convert import vm_from_message
from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.common_pb2 import VmSpec
from fusion.vms.hot_plug.hot_plug import accepts

#: Field of the VRM for each size, and what a unit of the size is there.
_FIELDS = {Size.VCPUS: ("vcpus", 1), Size.MEMORY_KIB: ("memory_bytes", 1024)}


def next_size(vm: pb.Vm, size: Size) -> int:
    """Return a size that ``vm`` has from its next start on."""
    field, unit = _FIELDS[size]
    spec = vm.at_restart.spec if field in vm.at_restart.mask.paths else vm.spec
    return int(getattr(spec, field)) // unit


async def resize(
    manager: Manager, vm: str, size: Size, value: int, *, now: bool, lasting: bool
) -> None:
    """Change a size of the running VM ``now``, and a ``lasting`` one for its next starts."""
    if not now:
        await _order(manager, vm, size, value, at_restart=True)
        return
    before, (field, unit) = await manager.vm(vm), _FIELDS[size]
    more = value * unit - getattr(before.spec, field)
    if more and not accepts(vm_from_message(before.spec), field, grows=more > 0):
        # The VRM would put the change off until the next start.
        raise Refused(
            f"{before.spec.name}'s guest doesn't accept this change while it is running; use only "
            "--config, then restart it"
        )
    await _order(manager, vm, size, value, at_restart=False)
    if not lasting and next_size(before, size) != value:
        await _order(manager, vm, size, next_size(before, size), at_restart=True)


async def _order(manager: Manager, vm: str, size: Size, value: int, *, at_restart: bool) -> None:
    field, unit = _FIELDS[size]
    spec = VmSpec()
    setattr(spec, field, value * unit)
    order = pb.ReconfigureVmOrder(
        request_id=manager.new_id(),
        vm=vm,
        spec=spec,
        mask=FieldMask(paths=[field]),
        at_restart=at_restart,
    )
    try:
        await manager.do(lambda vrm: vrm.vms.ReconfigureVm, order)
    except Refused as refusal:
        raise Refused(str(refusal).replace("add --at-restart", "use only --config")) from None
