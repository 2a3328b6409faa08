"""Comparison of a repetition with the live datacenter: the hosts of VMs, and the requests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from cluster.simulated.runs.changes import SentRequest
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.live_replay.record import LastTask, LivePlace, LiveRecord
from fusion.units import format_count


class FinalPlaces:
    """Observer of a run that reads the places of its VMs at ``end_s``."""

    def __init__(self, end_s: float) -> None:
        self._end_s = end_s
        self.places: Mapping[str, LivePlace] = {}

    def observe(self, world: SimulatedWorld) -> None:
        facts = world.vrm_facts
        if world.loop.now_s >= self._end_s and facts is not None:
            self.places = {vm.spec.name: LivePlace(vm.desired.value, vm.host) for vm in facts.vms()}


@dataclass(frozen=True, slots=True)
class OtherPlace:
    """A VM that is elsewhere in the repetition. ``None``: it does not exist there."""

    vm: str
    live: LivePlace | None
    repeated: LivePlace | None
    last_task: LastTask | None

    def __str__(self) -> str:
        text = (
            f"{self.vm}: {_text(self.live)} in the live run, {_text(self.repeated)} in the replay"
        )
        if self.last_task is None:
            return text
        return f"{text}; last task {self.last_task.kind} at {self.last_task.started_s:.1f} s"


@dataclass(frozen=True, slots=True)
class LiveComparison:
    """Differences between a live datacenter and its repetition, with sentences on their causes."""

    vms: int
    others: Sequence[OtherPlace]
    causes: Sequence[str]

    @property
    def verdict(self) -> str:
        """Sentence on the hosts of all VMs."""
        vms = format_count(self.vms, "VM")
        if not self.others:
            return f"{vms} ended up on the same hosts as in the live datacenter"
        return (
            f"{len(self.others)} of {vms} ended up on different hosts than in the live datacenter"
        )


def compare(
    record: LiveRecord, outcome: RunOutcome, places: Mapping[str, LivePlace]
) -> LiveComparison:
    """Return how a repetition of ``record`` that ended with ``places`` differs from it."""
    names = sorted({*record.places, *places})
    others = [
        OtherPlace(name, record.places.get(name), places.get(name), record.last_tasks.get(name))
        for name in names
        if record.places.get(name) != places.get(name)
    ]
    return LiveComparison(len(names), others, [*record.missing, *_requests(record, outcome)])


def _requests(record: LiveRecord, outcome: RunOutcome) -> Iterator[str]:
    """Yield a sentence for each request that succeeded in only one of both."""
    sent = [change for change in record.request.changes if isinstance(change, SentRequest)]
    for change, repeated in zip(sent, outcome.requests, strict=False):
        failed = getattr(change.message, "request_id", "") in record.failed
        if repeated.problem and not failed:
            yield (
                f"{change} at {change.at_s:.1f} s {repeated.problem}, unlike in the live datacenter"
            )
        elif failed and not repeated.problem:
            yield f"{change} at {change.at_s:.1f} s succeeded, unlike in the live datacenter"


def _text(place: LivePlace | None) -> str:
    if place is None:
        return "absent"
    return f"on {place.host}" if place.host else place.wanted
