"""Changes for the better and for the worse from one design to another, apart from noise.

An improvement needs evidence. Failures that were not tried, VMs that do not run, and services that
are missing make nothing better.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

from cluster.tools.survey.designs.capacity import Capacity, Redundancy, Usage
from cluster.tools.survey.designs.column import Column, without
from cluster.tools.survey.designs.setup import Setup
from cluster.tools.survey.designs.words import (
    Direction,
    Topic,
    format_redundancy,
    format_shortage,
    format_time,
    format_usage,
    vms_that,
)
from cluster.tools.survey.findings.worst_cases import FailureKind, WorstCase
from fusion.base.names import some_of
from fusion.units import format_count, format_percent, format_size

#: Two times differ if they are this far apart, and also by a share of the longer one. The phases of
#: heartbeats and lease renewals shift a failover by a few seconds.
LEAST_TIME_S, LEAST_TIME_SHARE = 5.0, 0.1

#: The same for the time until redundancy is back, which is mostly hours.
LEAST_REBUILD_S = 1_800.0

#: The same for the number of affected VMs, which depends on where they happen to run.
LEAST_VMS, LEAST_VMS_SHARE = 3, 0.25

#: Difference between two shares of memory or storage that counts.
LEAST_USAGE = 0.05

#: A design whose data is smaller by more than this share is not credited with its free space.
LEAST_DATA_SHARE = 0.1


@dataclass(frozen=True, slots=True)
class Change:
    """A clause on one difference, which may be in the effect of a ``kind`` of failure."""

    direction: Direction
    topic: Topic
    text: str
    kind: FailureKind | None = None


def changes_of(before: Column, after: Column) -> list[Change]:
    """Return how the design ``after`` differs from the one ``before``."""
    found = [
        *_of_workloads(before, after),
        *_of_protection(before.setup, after.setup),
        *_of_capacity(before, after),
    ]
    if not (before.capacity.shortage or after.capacity.shortage):
        found += (each for kind in FailureKind for each in _of_failure(kind, before, after))
    if after.missing_vms(before) or after.capacity.shortage:
        text = "nothing counts as better because not all VMs are running"
    elif _new_cpu_shortages(before.capacity, after.capacity):
        text = "nothing counts as better because the VMs are short of CPU"
    else:
        return found
    not_better = [each for each in found if each.direction is not Direction.BETTER]
    return [*not_better, Change(Direction.NOT_COMPARED, Topic.VMS, text)]


def _new_cpu_shortages(old: Capacity, new: Capacity) -> tuple[str, ...]:
    is_worse = not old.cpu_shortages or new.cpu.share > old.cpu.share
    return new.cpu_shortages if is_worse else ()


def _change(old: float, new: float, topic: Topic, text: str) -> Change:
    """Return a change of a value of which less is better."""
    return Change(Direction.BETTER if new < old else Direction.WORSE, topic, text)


def _differ(old: float, new: float, least: float, least_share: float = 0.0) -> bool:
    if math.inf in (old, new):
        return old != new
    return round(abs(new - old), 9) >= max(least, least_share * max(old, new))


def _of_workloads(before: Column, after: Column) -> Iterator[Change]:
    if shortage := after.capacity.shortage:
        text = f"{format_shortage(shortage)}: {shortage.how_much}"
        yield Change(Direction.WORSE, Topic.VMS, text)
    if before.capacity.shortage:
        yield Change(Direction.BETTER, Topic.VMS, "all VMs fit")
        text = f"failures, because not all VMs fit in {before.name}"
        yield Change(Direction.NOT_COMPARED, Topic.TRIED, text)
    if vms := after.missing_vms(before):
        text = f"{vms_that(len(vms), 'is', 'are')} missing or off: {some_of(vms)}"
        yield Change(Direction.WORSE, Topic.VMS, text)
    if services := after.missing_services(before):
        text = f"missing {format_count(len(services), 'service')}: {some_of(services)}"
        yield Change(Direction.NOT_COMPARED, Topic.SERVICES, text)
    old, new = before.capacity.vms_without_ha, after.capacity.vms_without_ha
    if old != new:
        text = f"{vms_that(new, 'runs', 'run')} without HA (was {old:,})"
        yield _change(old, new, Topic.WITHOUT_HA, text)


def _of_protection(old: Setup, new: Setup) -> Iterator[Change]:
    """Yield what the ``new`` design does without, and may therefore find easier."""
    if vms := without(old.fault_tolerant_vms, new.fault_tolerant_vms):
        text = f"{vms_that(len(vms), 'loses', 'lose')} fault tolerance: {some_of(vms)}"
        yield Change(Direction.WORSE, Topic.PROTECTION, text)
    if lost := without(old.guest_clusters, new.guest_clusters):
        text = f"missing {format_count(len(lost), 'guest cluster')}: {some_of(lost)}"
        yield Change(Direction.WORSE, Topic.PROTECTION, text)
    if rules := without(old.rules, new.rules):
        text = f"missing {format_count(len(rules), 'affinity rule')}: {some_of(rules)}"
        yield Change(Direction.NOT_COMPARED, Topic.PROTECTION, text)


def _of_capacity(before: Column, after: Column) -> Iterator[Change]:
    old, new = before.capacity, after.capacity
    for clause in _new_cpu_shortages(old, new):
        yield Change(Direction.WORSE, Topic.CPU, f"the VMs don't fit: {clause}")
    if new.intolerant and not old.intolerant:
        text = f"it can't tolerate a host failure: {new.why_intolerant}"
        yield Change(Direction.WORSE, Topic.TOLERANCE, text)
    if old.intolerant and not (new.intolerant or new.doubtful):
        text = f"it tolerates a host failure, unlike cluster {some_of(old.intolerant)}"
        yield Change(Direction.BETTER, Topic.TOLERANCE, text)
    down = "it can't tolerate a host failure" if new.intolerant else ""
    if before.setup.memory_rules == after.setup.memory_rules:
        yield from _of_usage(Topic.MEMORY, old.memory_after_failure, new.memory_after_failure, down)
    else:
        yield Change(
            Direction.NOT_COMPARED, Topic.MEMORY, "memory, because the memory rules differ"
        )
    if new.lacks_space_for_copies and not old.lacks_space_for_copies:
        yield Change(Direction.WORSE, Topic.STORAGE, "not all disk replicas fit")
    if undescribed := [it.name for it in (before, after) if it.capacity.storage_bytes is None]:
        if len(undescribed) == 1:
            text = f"storage, because {undescribed[0]} doesn't specify its size"
            yield Change(Direction.NOT_COMPARED, Topic.STORAGE, text)
        return
    doubt = _lack_of_data(old, new) or down
    yield from _of_usage(Topic.STORAGE, old.storage_after_failure, new.storage_after_failure, doubt)


def _lack_of_data(old: Capacity, new: Capacity) -> str:
    """Return a clause on data that ``new`` does not store; empty if it has all."""
    if new.lacks_space_for_copies:
        return "copies are missing"
    if new.storage_used_bytes >= (1.0 - LEAST_DATA_SHARE) * old.storage_used_bytes:
        return ""
    now, was = format_size(new.storage_used_bytes), format_size(old.storage_used_bytes)
    return f"it holds only {now} (was {was})"


def _of_usage(topic: Topic, old: Usage, new: Usage, doubt: str) -> Iterator[Change]:
    """Yield the change after a host failure. With a ``doubt``, free room is no improvement."""
    if not _differ(old.share, new.share, LEAST_USAGE):
        return
    if doubt and new.share < old.share:
        yield Change(Direction.NOT_COMPARED, topic, f"{topic}, because {doubt}")
    else:
        is_left = math.isfinite(new.share)
        now = f"{topic} is {format_percent(new.share)} full" if is_left else f"no {topic} is left"
        text = f"{now} after a host failure (was {format_usage(old)})"
        yield _change(old.share, new.share, topic, text)


def _of_failure(kind: FailureKind, before: Column, after: Column) -> Iterator[Change]:
    """Yield the changes for one kind of failure that the trials of both designs prove."""
    old, new = before.cases.get(kind), after.cases.get(kind)
    if old is None and new is None:
        return
    if kind is FailureKind.SWITCH and (old is None or new is None):
        # Every design has switches, but only a file with networks describes them.
        lacking = before if old is None else after
        yield Change(
            Direction.NOT_COMPARED, Topic.TRIED, f"{lacking.name} doesn't define networks", kind
        )
        return
    untried = [
        it.name for it, case in ((before, old), (after, new)) if case and not case.is_complete
    ]
    if untried:
        text = f"not all were tested in {' and '.join(untried)}"
        yield Change(Direction.NOT_COMPARED, Topic.TRIED, text, kind)
    for change in _differences(kind, before, after):
        # Incomplete values are lower bounds, so the smaller of the two has to be complete.
        smaller = after if change.direction is Direction.BETTER else before
        if smaller.name not in untried:
            yield replace(change, kind=kind)


def _differences(kind: FailureKind, before: Column, after: Column) -> Iterator[Change]:
    harmless = WorstCase(failures=0)
    old, new = before.cases.get(kind, harmless), after.cases.get(kind, harmless)
    if kind not in after.cases:
        if old.affected:
            text = f"there is no {kind} to fail; previously, such a failure {_harm(old)}"
            yield Change(Direction.BETTER, Topic.TRIED, text)
        return
    if old.staying_down != new.staying_down:
        text = f"{vms_that(new.staying_down, 'stays', 'stay')} down (was {old.staying_down:,})"
        yield _change(old.staying_down, new.staying_down, Topic.STAYING_DOWN, text)
    for change in _of_interruptions(old, new, before, after):
        # The VMs that took longest, or were most, may be those that now stay down.
        if change.direction is Direction.WORSE or new.staying_down <= old.staying_down:
            yield change
    yield from _of_services(kind, before, after)
    yield from _of_data(old, new)
    if kind is FailureKind.HOST or not (old.staying_down or new.staying_down):
        yield from _of_redundancy(before.redundancy.get(kind, Redundancy()), after.redundancy[kind])
        yield from _of_side_effects(old, new)


def _harm(case: WorstCase) -> str:
    if case.staying_down:
        return f"left {format_count(case.staying_down, 'VM')} down"
    return f"interrupted {format_count(case.affected, 'VM')}"


def _of_interruptions(
    old: WorstCase, new: WorstCase, before: Column, after: Column
) -> Iterator[Change]:
    (old_s, was), (new_s, now) = _downtime(old, before), _downtime(new, after)
    if old_s and new_s and _differ(old_s, new_s, LEAST_TIME_S, LEAST_TIME_SHARE):
        yield _change(old_s, new_s, Topic.DOWNTIME, f"VMs are back after {now} (was {was})")
    only_one_has_any = bool(old.affected) != bool(new.affected)
    differ = only_one_has_any or _differ(old.affected, new.affected, LEAST_VMS, LEAST_VMS_SHARE)
    is_told = new.affected == new.staying_down != old.staying_down
    if differ and not is_told:
        text = f"{vms_that(new.affected, 'is', 'are')} affected (was {old.affected:,})"
        yield _change(old.affected, new.affected, Topic.AFFECTED, text)


def _downtime(case: WorstCase, column: Column) -> tuple[float, str]:
    """Return the longest downtime of a VM that returns by itself, also in words."""
    timers = column.setup.timers
    longest_s, is_assumed = max(
        (case.restarted.longest_s, timers.is_failover_assumed),
        (case.stalled.longest_s, timers.is_stall_assumed),
    )
    return longest_s, format_time(longest_s, is_assumed=is_assumed)


def _of_services(kind: FailureKind, before: Column, after: Column) -> Iterator[Change]:
    """Yield the service that gains most and the one that loses most, of those in both designs."""
    old, new = before.services_down_s(kind), after.services_down_s(kind)
    common = set(before.setup.services).intersection(after.setup.services)
    times_s = {name: (old.get(name, 0.0), new.get(name, 0.0)) for name in sorted(common)}
    more_s = {
        name: new_s - old_s
        for name, (old_s, new_s) in times_s.items()
        if _differ(old_s, new_s, LEAST_TIME_S, LEAST_TIME_SHARE)
    }
    gaining = [name for name in more_s if more_s[name] < 0]
    losing = [name for name in more_s if more_s[name] > 0]
    for names in filter(None, (gaining, losing)):
        name = max(names, key=lambda each: abs(more_s[each]))
        old_s, new_s = times_s[name]
        now = _state(new_s, after, "stays down", "stays up", "is down for {}")
        was = _state(old_s, before, "stayed down", "stayed up", "was {}")
        text = f"service {name} {now} ({was})"
        if others := [each for each in names if each != name]:
            text += f"; also {'better' if names is gaining else 'worse'}: {some_of(others, 2)}"
        yield _change(old_s, new_s, Topic.SERVICES_DOWN, text)


def _state(down_s: float, column: Column, down: str, up: str, timed: str) -> str:
    """Return the one of three phrases that fits a downtime; ``timed`` has a place for it."""
    if down_s in (0.0, math.inf):
        return down if down_s else up
    return timed.format(format_time(down_s, is_assumed=column.setup.timers.is_failover_assumed))


def _of_data(old: WorstCase, new: WorstCase) -> Iterator[Change]:
    if old.loses_data != new.loses_data:
        text = "data is lost" if new.loses_data else "data is no longer lost"
        yield _change(old.loses_data, new.loses_data, Topic.LOST_WRITES, text)
    # A VM that stays down loses no writes only because it does not restart from its copy.
    is_hidden = new.lost_writes_s < old.lost_writes_s and new.staying_down > old.staying_down
    if old.lost_writes_s != new.lost_writes_s and not is_hidden:
        now = f"up to {format_time(new.lost_writes_s)} of" if new.lost_writes_s else "no"
        was = format_time(old.lost_writes_s) if old.lost_writes_s else "none"
        text = f"{now} writes are lost (was {was})"
        yield _change(old.lost_writes_s, new.lost_writes_s, Topic.LOST_WRITES, text)


def _of_redundancy(old: Redundancy, new: Redundancy) -> Iterator[Change]:
    if old.back_s is None or new.back_s is None:
        return
    if _differ(old.back_s, new.back_s, LEAST_REBUILD_S, LEAST_TIME_SHARE):
        now = f"redundancy is restored {format_redundancy(new)}"
        if new.back_s in (0.0, math.inf):
            now = "redundancy is never restored automatically" if new.back_s else "no copy is lost"
        was = format_redundancy(old).removeprefix("after ") if old.back_s else ""
        text = f"{now} (was {was})" if was else f"{now} (no copy was lost before)"
        yield _change(old.back_s, new.back_s, Topic.REDUNDANCY, text)


def _of_side_effects(old: WorstCase, new: WorstCase) -> Iterator[Change]:
    for effect in new.side_effects:
        if effect not in old.side_effects:
            yield Change(Direction.WORSE, Topic.SIDE_EFFECTS, effect)
    for effect in old.side_effects:
        if effect not in new.side_effects and new.staying_down <= old.staying_down:
            yield Change(Direction.BETTER, Topic.SIDE_EFFECTS, f"no longer: {effect}")
