"""Notes for users on programs that do not run, and on runs that had them."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import TYPE_CHECKING

from fusion.base.names import some_of

if TYPE_CHECKING:  # commands import this module at their start
    from fusion.spec import Datacenter

#: For all that read a file with programs, and do not run them.
AS_MODELS = "programs and probes: skipped; their VMs are treated as models"

ONLY_SPEED_1 = "real programs need real time, so the speed stays at 1"
NO_ADVANCE = "real programs need real time, so the clock can't be advanced; wait instead"

#: Among the notes of the datacenter in a record. Records are recognised by these very words.
NOT_REPEATABLE = (
    "real programs ran in the VMs, so this run does not repeat exactly; a repetition treats the "
    "VMs as models"
)


def notes_on_models(datacenter: Datacenter) -> tuple[str, ...]:
    return () if datacenter.programs is None else (AS_MODELS,)


def notes_on_limits(datacenter: Datacenter) -> list[str]:
    """Return a note for a launch if VMs with programs have processor limits."""
    ours = () if datacenter.programs is None else {it.vm for it in datacenter.programs.vms}
    specs = (vm.spec for vm in datacenter.vms if vm.spec.name in ours)
    limited = [spec.name for spec in specs if spec.cpu.limit_mhz < math.inf]
    if not limited:
        return []
    return [f"CPU limits don't apply to the programs in {some_of(limited)}"]


def as_recorded(datacenter: Datacenter) -> Datacenter:
    """Return a datacenter whose programs have run, with a note in place of them."""
    if datacenter.programs is None:
        return datacenter
    return replace(datacenter, programs=None, notes=(*datacenter.notes, NOT_REPEATABLE))
