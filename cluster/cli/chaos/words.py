"""Short texts that chaos commands share: verdicts, names, links and progress."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Sequence

from cluster.cli.terminal import output
from cluster.tools.chaos.runner import ExperimentProgress
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Judgement

COLOURS = {
    Judgement.PASS: "32",
    Judgement.FAIL: "1;31",
    Judgement.INCONCLUSIVE: "33",
    Judgement.ABORTED: "1;33",
}

#: Lists of targets name up to this number.
MOST_NAMES = 8


def judged(judgement: Judgement) -> str:
    return output.painted(judgement.value, COLOURS[judgement], sys.stdout)


def tally(judgements: Sequence[Judgement]) -> str:
    """Return the number of each judgement: ``18 pass, 2 fail``."""
    counts = Counter(judgements)
    parts = [f"{counts[each]} {judged(each)}" for each in Judgement if counts[each]]
    return ", ".join(parts) or "nothing"


def names(several: Sequence[str]) -> str:
    return format_names(several, MOST_NAMES) or "none"


def progress_text(glance: ExperimentProgress) -> str:
    """Return the phase and the faults of a running experiment in one line."""
    running = "" if glance.look is None else _running(glance.look.values)
    faults = "".join(f"; {name}: {health.detail}" for name, health in glance.faults.items())
    return f"{glance.phase} {glance.at_s:.0f} of {glance.of_s:.0f} s{running}{faults}"


def _running(values: dict[str, float]) -> str:
    if "hosts_normal" not in values:
        return ", the VRM does not answer"
    running = f"{values['vms_running']:.0f}" if "vms_running" in values else "an unknown number of"
    return f", {running} VMs running, {values['hosts_normal']:.0f} hosts up"
