"""Effects of the model that real programs do not get."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator

from fusion.base.names import format_names
from fusion.chaos.faults.kinds import FaultKind
from fusion.spec import Datacenter

_NAMED = 5

#: Clauses for all kinds that are ``model_only``, and for the memory hog: programs do not get its
#: load, but notice the longer pauses of migrations.
EFFECTS_OF_FAULTS = {
    FaultKind.SLOW_HOST: "the CPU time taken by slow_host",
    FaultKind.LOAD_BURST: "the CPU load from load_burst",
    FaultKind.GUEST_MEMORY_HOG: "the memory load from guest_memory_hog",
    FaultKind.GUEST_NETWORK_HOG: "the traffic from guest_network_hog",
    FaultKind.CLOCK_OFFSET: "the clock skew from clock_offset",
}


def not_applied(datacenter: Datacenter, faults: Iterable[str], delays_syncs: bool) -> Iterator[str]:
    """Yield a clause for each effect of ``datacenter`` and of the kinds ``faults``."""
    programs, kinds = datacenter.programs, set(faults)
    ours = [vm.spec for vm in datacenter.vms if programs and programs.of(vm.spec.name)]
    if programs is None or not ours:
        return
    yield "vCPU speed and steal time"
    if limited := [spec.name for spec in ours if spec.cpu.limit_mhz < math.inf]:
        yield f"the CPU limit on {format_names(limited, _NAMED)}"
    yield "memory and disk sizes, and memory speed"
    if delays_syncs:
        yield "delays on reads, and on writes without a sync call (O_DSYNC, O_SYNC, io_uring)"
        if direct := [each.vm for each in programs.vms if not each.intercept_syncs]:
            yield f"all disk delays for {format_names(direct, _NAMED)} (intercept_syncs: false)"
    else:
        yield "all disk delays, because this kernel can't intercept syncs"
    yield "the loss of unsynced writes (they survive a power cut)"
    yield from (clause for kind, clause in EFFECTS_OF_FAULTS.items() if kind in kinds)
