"""Shared volumes in the present state of a datacenter, which no launch attaches."""

from __future__ import annotations

from dataclasses import replace

from fusion.spec import Datacenter, PlannedVm, VolumeSpec


def with_own_volumes(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a volume of its own in place of each shared one of a VM.

    So the VM depends on the same array, and has no reservations. Only one of the volumes that
    stand for a thick one takes its space.
    """
    seen: set[tuple[str, str, int]] = set()

    def own(volume: VolumeSpec) -> VolumeSpec:
        if not volume.shared:
            return volume
        key = volume.name, volume.datastore, volume.size_bytes
        thin = volume.thin or key in seen
        seen.add(key)
        return replace(volume, thin=thin, shared=False, partition_offset=0, partition_bytes=0)

    def alone(vm: PlannedVm) -> PlannedVm:
        if not any(volume.shared for volume in vm.spec.volumes):
            return vm
        return replace(vm, spec=replace(vm.spec, volumes=tuple(map(own, vm.spec.volumes))))

    return replace(datacenter, vms=tuple(map(alone, datacenter.vms)))
