"""Work that slows real guests down, although it costs them nothing here."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.base.names import some_of
from fusion.base.periods import joined
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.figures import LATENCY
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.shortage_causes import starved_without_delay
from fusion.health.accounts.words import format_span
from fusion.hosts.states import HostState

#: Assumed delay of a request, at most, while a rebuild or a copy keeps its disks busy.
BUSY_DISKS_S = 0.1

_OFF = (HostState.POWERED_OFF, HostState.BOOTING, HostState.FAULTY)


def free_cpu(question: Question) -> Iterator[str]:
    condition = question.condition
    if question.limits_latency and (vms := starved_without_delay(condition, question.run)):
        advice = "check ready_share instead"
        if condition.figure == LATENCY:
            advice = f"set 'scheduler: true' on the hosts, or {advice}"
        yield f"{some_of(vms)} ran short of CPU, which delays no response here; {advice}"


def free_rebuild(question: Question) -> Iterator[str]:
    for name, pool in question.site.shared_pools.items():
        if name in question.datastores and any(
            _longest_absence_s(host, question.run) > pool.rebuild_after_s for host in pool.hosts
        ):
            yield from beside_busy_disks(question, f"rebuilding pool {name}")


def beside_busy_disks(question: Question, work: str) -> Iterator[str]:
    """Yield a clause if a limit on latency leaves no room for the delay that ``work`` causes."""
    worst_s = (question.finding.value or 0.0) + BUSY_DISKS_S
    if question.limits_latency and not question.condition.holds(worst_s):
        yield (
            f"{work} doesn't slow guests down here; only a limit above {format_span(worst_s)} "
            "is safe"
        )


def _longest_absence_s(host: str, run: Run) -> float:
    spans = (span for span in run.states if span.entity == host and span.state in _OFF)
    periods = joined((span.from_s, span.to_s) for span in spans)
    return max((to_s - from_s for from_s, to_s in periods), default=0.0)
