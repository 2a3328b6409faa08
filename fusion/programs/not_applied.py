"""Effects of the model that real programs do not get."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence

from fusion.base.names import format_names
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.reach import RunningVm
from fusion.chaos.faults.schedule import Fault
from fusion.programs.disk_faults import KEEP_WRITING, with_programs
from fusion.spec import Datacenter

_NAMED = 5

_OF_FAULTS = {
    FaultKind.SLOW_HOST: "the processor time that slow_host takes",
    FaultKind.LOAD_BURST: "the processor load of load_burst",
    FaultKind.GUEST_MEMORY_HOG: "the memory load of guest_memory_hog",
    FaultKind.GUEST_NETWORK_HOG: "the traffic of guest_network_hog",
    FaultKind.CLOCK_OFFSET: "the wrong time of clock_offset",
}

#: Kinds of faults that programs do not notice. A memory hog lengthens the pauses of migrations.
MODEL_ONLY = frozenset(_OF_FAULTS) - {FaultKind.GUEST_MEMORY_HOG}


def not_applied(datacenter: Datacenter, faults: Iterable[str], delays_syncs: bool) -> Iterator[str]:
    """Yield a clause for each effect of ``datacenter`` and of the kinds ``faults``."""
    programs, kinds = datacenter.programs, set(faults)
    ours = [vm.spec for vm in datacenter.vms if programs and programs.of(vm.spec.name)]
    if not ours:
        return
    yield "the speed of vCPUs and their steal time"
    if limited := [spec.name for spec in ours if spec.cpu.limit_mhz < math.inf]:
        yield f"the processor limit of {format_names(limited, _NAMED)}"
    yield "the sizes of memory and disks, and the speed of memory"
    if delays_syncs:
        yield "delays of reads, and of writes without a call to sync (O_DSYNC, O_SYNC, io_uring)"
    else:
        yield "all delays of disks, since this kernel cannot hold syncs"
    yield "the loss of unsynced writes, which survive a power cut"
    yield from (clause for kind, clause in _OF_FAULTS.items() if kind in kinds)


def spared_vms(
    fault: Fault, datacenter: Datacenter, vms: Sequence[RunningVm] | None
) -> tuple[str, ...]:
    """Return the VMs with programs among the targets of a fault of ``MODEL_ONLY``, or on them."""
    hit = vms and [vm for vm in vms if vm.name in fault.targets or vm.host in fault.targets]
    return with_programs(datacenter, hit)


def why_spared(kind: FaultKind) -> str:
    """Return the reason why a fault of ``kind`` does not reach real programs."""
    if kind is FaultKind.FULL_DATASTORE:
        return (
            "real programs keep writing until they are frozen: DATA takes no space on a datastore"
        )
    return f"real programs do not get {_OF_FAULTS[kind]}" if kind in MODEL_ONLY else KEEP_WRITING
