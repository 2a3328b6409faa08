"""Notes for users on programs that do not run, and on runs that had them."""

from __future__ import annotations

from dataclasses import replace

from fusion.spec import Datacenter

#: For all that read a file with programs, and do not run them.
AS_MODELS = "programs and probes: left out; their VMs are treated as models"

ONLY_SPEED_1 = "real programs need real time, so the speed stays 1"

#: Among the notes of the datacenter in a record.
NOT_REPEATABLE = (
    "real programs ran in the VMs, so this run does not repeat exactly; a repetition treats the "
    "VMs as models"
)


def notes_on_models(datacenter: Datacenter) -> tuple[str, ...]:
    return () if datacenter.programs is None else (AS_MODELS,)


def as_recorded(datacenter: Datacenter) -> Datacenter:
    """Return a datacenter whose programs have run, with a note in place of them."""
    if datacenter.programs is None:
        return datacenter
    return replace(datacenter, programs=None, notes=(*datacenter.notes, NOT_REPEATABLE))
