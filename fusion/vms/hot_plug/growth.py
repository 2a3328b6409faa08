"""Room that a host needs for a VM that grows there."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from fusion.base.reasons import LackOfRoom, ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.hosts.gpus.room import gpus_needed, has_gpu, listed
from fusion.networks.card_functions import functions_needed
from fusion.policy.bounds import attached
from fusion.policy.placement import ROUNDING_MHZ
from fusion.settings.gpus import gpu_text
from fusion.spec import HostSpec, VmSpec
from fusion.units import format_size


class Room(NamedTuple):
    """Resources that VMs have left on a host, negative where these are overcommitted: processor
    time and memory to reserve, GPUs, SR-IOV functions, and memory.
    """

    cpu_mhz: float
    frames_bytes: int
    gpus: int
    functions: int
    memory_bytes: int


def check_growth(
    before: VmSpec, after: VmSpec, host: HostSpec, left: Room, cluster: Iterable[HostSpec]
) -> None:
    """Raise ``Refused`` if ``host`` lacks room for the additional needs of ``after``.

    The hosts of its ``cluster`` show whether GPUs are configured there.
    """
    more_mhz = after.cpu.reservation_mhz - before.cpu.reservation_mhz
    if more_mhz > max(0.0, left.cpu_mhz) + ROUNDING_MHZ:
        raise Refused(
            LackOfRoom(
                f"cpu.reservation: host {host.name} can reserve another {left.cpu_mhz:g} MHz, but "
                f"the change needs {more_mhz:g} MHz; lower it, or start the VM on another host"
            )
        )
    new_gpu = after.gpu and (after.gpu, after.gpu_shared) != (before.gpu, before.gpu_shared)
    if new_gpu and after.cluster in listed(cluster) and not has_gpu(host, after):
        wanted = gpu_text(after.gpu, shared=after.gpu_shared)
        raise Refused(
            blocked_by(
                ObstacleKind.DEVICE,
                f"gpu: host {host.name} does not have {wanted}; start the VM elsewhere",
            )
        )
    if gpus_needed(after) - gpus_needed(before) > max(0, left.gpus):
        raise Refused(
            LackOfRoom(f"gpu: all GPUs on host {host.name} are in use; start the VM elsewhere")
        )
    missing = [name for name in after.networks if not attached(host, [name])]
    if missing:
        raise Refused(
            blocked_by(
                ObstacleKind.NETWORK,
                f"vnics: host {host.name} is not attached to {' and '.join(missing)}; "
                "migrate the VM to one that is, or add --at-restart",
            )
        )
    if functions_needed(after) - functions_needed(before) > max(0, left.functions):
        raise Refused(
            LackOfRoom(
                f"vnics: host {host.name}'s NICs have no SR-IOV functions left; migrate the VM, "
                "or add --at-restart"
            )
        )
    if after.vcpus > max(host.cpus, before.vcpus):
        raise Refused(
            LackOfRoom(
                f"vcpus: host {host.name} has {host.cpus} cores, not enough for {after.vcpus} "
                "vCPUs; migrate the VM to a larger host, or add --at-restart"
            )
        )
    frames_bytes, memory_bytes = max(0, left.frames_bytes), max(0, left.memory_bytes)
    if after.reserved_bytes - before.reserved_bytes > frames_bytes:
        raise Refused(
            LackOfRoom(
                f"memory_reservation: host {host.name} has {format_size(frames_bytes)} left to "
                f"reserve, but the VM would need {format_size(after.reserved_bytes)} instead of "
                f"{format_size(before.reserved_bytes)}; reserve less, or migrate the VM"
            )
        )
    more_bytes = after.counted_bytes - before.counted_bytes
    if more_bytes > memory_bytes:
        raise Refused(
            LackOfRoom(
                f"memory_bytes: host {host.name} has {format_size(memory_bytes)} free, but the "
                f"change needs {format_size(more_bytes)}; migrate the VM, or add --at-restart"
            )
        )
