"""Interference: someone else has started a fault during a live experiment, or has ended one of its
faults. Its measurements then answer another question, whether its conditions held or not.
"""

from __future__ import annotations

from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ForeignFault, ObservedFault, Run
from fusion.chaos.experiment.formatting import format_count
from fusion.health.accounts.words import MOST_NAMES, format_span


def explain_interference(control: Run, run: Run) -> str:
    """Return a sentence on the first interference; empty if there was none."""
    if foreign := describe_foreign_faults(control, run):
        first, *others = foreign
        more = f", and {format_count(len(others), 'more fault')}" if others else ""
        return f"Someone else injected a fault: {first}{more}."
    return next((explain_unhealed(fault) for fault in run.faults if fault.ended_early), "")


def describe_foreign_faults(control: Run, run: Run) -> list[str]:
    """Return a text such as ``host_crash of h1 at 6s of the control`` for each foreign fault."""
    return [
        *(_describe(fault, "the control run") for fault in control.foreign_faults),
        *(_describe(fault, "the run") for fault in run.foreign_faults),
    ]


def explain_unhealed(fault: ObservedFault) -> str:
    """Return a sentence on a fault that could not be undone; empty for any other."""
    return fault.unhealed and f"The fault {fault.name} could not be healed: {fault.unhealed}"


def _describe(fault: ForeignFault, which_run: str) -> str:
    what = f"{fault.kind} on {format_names(fault.targets, MOST_NAMES)}"
    if fault.site:
        what += f" (site {fault.site})"
    if fault.began_s < 0:
        return f"{what}, {format_span(-fault.began_s)} before {which_run}"
    return f"{what}, {format_span(fault.began_s)} into {which_run}"
