"""Work that slows real guests down, although it costs them nothing here."""

from __future__ import annotations

import math
from collections.abc import Iterator

from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.figures import LATENCY
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.shortage_causes import starved_without_delay
from fusion.chaos.experiment.spec import Hypothesis
from fusion.storage.replication import REBUILDING
from fusion.units import format_duration

#: Assumed delay of a request, at most, while a rebuild or a copy keeps its disks busy.
BUSY_DISKS_S = 0.1

#: Share of the requests that a 95th percentile ignores.
_SLOWEST_SHARE = 0.05


def free_cpu(question: Question) -> Iterator[str]:
    condition = question.condition
    if question.limits_latency and (vms := starved_without_delay(condition, question.run)):
        advice = "check ready_share instead"
        if condition.figure == LATENCY:
            advice = f"set 'scheduler: true' on the hosts, or {advice}"
        yield f"{some_of(vms)} ran short of CPU, which delays no response here; {advice}"


def free_rebuild(question: Question) -> Iterator[str]:
    pools = sorted(question.datastores.intersection(question.site.shared_pools))
    of, run = question.finding.of, question.run
    tolerated_s = of.tolerance_s if isinstance(of, Hypothesis) else _SLOWEST_SHARE * run.lasted_s
    if pools and _rebuilding_s(run) > tolerated_s:
        yield from beside_busy_disks(question, f"rebuilding pool {some_of(pools)}")


def _rebuilding_s(run: Run) -> float:
    ends_s = [event.at_s for event in run.events if event.kind == "datastore.healthy"]
    return sum(
        min((it for it in ends_s if it >= began_s), default=run.lasted_s) - began_s
        for began_s in (event.at_s for event in run.events if event.kind == REBUILDING)
    )


def beside_busy_disks(question: Question, work: str) -> Iterator[str]:
    """Yield a clause if a limit on latency leaves no room for the delay that ``work`` causes."""
    worst_s = (question.finding.value or 0.0) + BUSY_DISKS_S
    if question.limits_latency and not question.condition.holds(worst_s):
        safe = format_duration(math.ceil(100 * worst_s) / 100)
        yield f"{work} doesn't slow guests down here; only a limit of {safe} or more is safe"
