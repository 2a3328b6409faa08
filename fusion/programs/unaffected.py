"""Real programs that a fault does not reach, although it affects the model of their VMs."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.chaos.faults.kinds import FailureMode, FaultKind
from fusion.chaos.faults.reach import RunningVm
from fusion.chaos.faults.schedule import Fault
from fusion.programs.disk_faults import StoragePath
from fusion.programs.not_applied import EFFECTS_OF_FAULTS
from fusion.settings.programs import RunningProgram

_KEEP_WRITING = "real programs keep writing as long as their VMs are running"


def why_unaffected(kind: FaultKind, program: RunningProgram) -> str:
    """Return why a storage or ``model_only`` fault misses a program; "" if it does not."""
    if kind.spec.model_only:
        return f"real programs aren't affected by {EFFECTS_OF_FAULTS[kind]}"
    if kind.spec.mode is FailureMode.NO_SPACE:
        return f"{_KEEP_WRITING}: DATA doesn't use any datastore space"
    if not program.kernel_holds_syncs:
        return f"this kernel can't intercept syncs, so {_KEEP_WRITING}"
    if not program.intercept_syncs:
        return f"with intercept_syncs: false, {_KEEP_WRITING}"
    return ""


def affects_model(fault: Fault, paths: Sequence[StoragePath], vm: RunningVm) -> bool:
    """Return whether a ``model_only`` fault, or one that impairs ``paths``, affects a VM."""
    if fault.kind.spec.model_only:
        return vm.name in fault.targets or vm.host in fault.targets
    return any(host in (None, vm.host) and store in vm.stores for host, store in paths)
