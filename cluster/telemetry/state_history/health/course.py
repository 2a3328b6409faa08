"""Health of a state history, sample by sample."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from cluster.telemetry.state_history.accounts.rows import wait_of
from cluster.telemetry.state_history.health.downtimes import with_earlier_downtimes
from cluster.telemetry.state_history.health.losses import Loss, LossKind, host_periods
from cluster.telemetry.state_history.source import Counts, Row, Source, count_of, end_of, written
from cluster.telemetry.state_history.states import HostDisplayState, VmDisplayState
from fusion.availability.services.client_names import MARK
from fusion.availability.services.outages import OutagePeriod
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.recent_outages import RECENT_S, describe_outages, ended_outages
from fusion.health.troubles import HostTrouble, ProgramTroubles
from fusion.health.verdict import FIRST_ANSWER_S, ActiveAlarm, Observations, Topic, VmCounts, assess

#: Something that holds for a time: its sort, its value, its beginning and its end.
Condition = tuple[str, Any, float, float]

#: States of a service in which some users have no answers.
SERVICE_DOWN = ("down", "partly down")

_OF_VMS = (
    *(VmDisplayState.SILENT, VmDisplayState.FROZEN, VmDisplayState.ABANDONED),
    *(VmDisplayState.WAITS, VmDisplayState.BOOTS),
)


def conditions_of(
    source: Source, losses: Sequence[Loss], downtimes: Mapping[str, Sequence[OutagePeriod]]
) -> Iterator[Condition]:
    """Yield everything on which health depends, but for the numbers of VMs."""
    for loss in losses:
        yield loss.kind, loss.name, loss.from_s, loss.to_s
    yield from _recovery_estimates(source)
    for sort, shown in (
        (HostTrouble.DEAD, HostDisplayState.FAILED),
        (HostTrouble.SILENT, HostDisplayState.SILENT),
        (HostTrouble.CUT_OFF, HostDisplayState.ISOLATED),
        ("without quorum", HostDisplayState.NO_QUORUM),
        ("without storage", HostDisplayState.STORAGE_LESS),
    ):
        for period in host_periods(source, frozenset({shown})):
            yield sort, period.name, period.from_s, period.to_s
    for row in source.table("services").values():
        # Only downtimes say that a service is down, since rows are shifted to match samples.
        state = "up" if row["state"] in SERVICE_DOWN else row["state"]
        yield "measured", (row["name"], state), row["began"] - 0.05, end_of(row["ended"]) - 0.05
        if row["rates"][1]:
            yield "unmeasured", row["name"], row["began"], end_of(row["ended"])
    yield from _service_outages(source, downtimes)
    for gap in source.table("gaps").values():
        vm, name = source.table("clients").get(str(gap["client"]), ("", MARK))
        if gap["began"] < source.first_answer_s(gap["client"]) and MARK not in name:
            yield "never answered", vm, gap["began"] + FIRST_ANSWER_S, end_of(gap["ended"])
    for row in source.table("alarms").values():
        about = row["vm"] or row["host"] or row["object"] or row["cluster"]
        alarm = ActiveAlarm(row["name"], row["level"], about, row["meaning"], row["raised"])
        yield "alarm", alarm, row["raised"], end_of(row["cleared"])
    for row in source.table("down_vms").values():  # counts of VMs whose waits are unknown
        yield "down VMs", VmCounts(**row["counts"]), row["began"], end_of(row["ended"])
    for from_s, to_s in source.facts.get("gateway_away", ()):
        yield "gateway away", None, round(from_s, 3), round(end_of(to_s), 3)
    for sort, value, row in _sampled_troubles(source):
        # Rows have the rounded instant of their sample.
        yield sort, value, row["began"] - 0.05, end_of(row["ended"]) - 0.05


def _service_outages(
    source: Source, downtimes: Mapping[str, Sequence[OutagePeriod]]
) -> Iterator[Condition]:
    for name, steps in downtimes.items():
        for step in steps:
            yield "downtime", (name, SERVICE_DOWN[step.share > 0.0]), step.from_s, step.to_s
    for outage in ended_outages(with_earlier_downtimes(source, downtimes)):
        yield "recent outage", outage, outage.ended_s, outage.expires_s
        for step in outage.steps:  # its downtime leaves the period at the rate of its weight
            from_s = max(step.from_s + RECENT_S, outage.ended_s)
            yield "expiring", (outage.service, 1.0 - step.share), from_s, step.to_s + RECENT_S


def _recovery_estimates(source: Source) -> Iterator[Condition]:
    """Yield the recovery estimates of each account. The first counts from its beginning."""
    for row in source.table("accounts").values():
        later_s = (estimate["began"] for estimate in row["outlooks"][1:])
        edges_s = [row["began"], *later_s, end_of(row["ended"])]
        for number, estimate in enumerate(row["outlooks"]):
            yield "account", (row, estimate), edges_s[number], edges_s[number + 1]


def _open_account(row: Row, estimate: Row, now_s: float) -> OutageAccount:
    """Return an account as far as health needs it: with its beginning and its open waits."""
    awaited = tuple(map(wait_of, estimate["waits"]))
    phase = Phase(wait=awaited[0], from_s=row["began"], to_s=now_s, lost_s=now_s - row["began"])
    return OutageAccount(AccountKind(row["kind"]), row["name"], (phase,), awaited)


def _sampled_troubles(source: Source) -> Iterator[tuple[str, object, Row]]:
    for row in source.table("pools").values():
        yield "datastore", (row["store"], row["condition"]), row
    for row in source.table("out_of_sync").values():
        yield "out of sync", row["host"], row
    for row in source.table("programs").values():
        if row["missed"] or row["state"] == "starting":
            yield f"program {row['state']}", row["vm"], row
    for row in source.table("probes").values():
        if row["state"] == "failing":
            yield "probe failing", row["name"], row
    for row in source.table("supervisor_away").values():
        yield "supervisor away", "", row


def course(
    conditions: Sequence[Condition], counts: Sequence[Counts]
) -> Iterator[tuple[float, Row]]:
    """Yield instant and health of the first sample, and of each at which something has changed."""
    instants_s = [row[0] for row in counts]
    begin, end = defaultdict[int, list[int]](list), defaultdict[int, list[int]](list)
    for number, (_, _, from_s, to_s) in enumerate(conditions):
        first, last = bisect_left(instants_s, from_s), bisect_left(instants_s, to_s)
        if first < last:
            begin[first].append(number)
            end[last].append(number)
    active: dict[int, Condition] = {}
    before = None
    for sample, row in enumerate(counts):
        now = signature(row)
        if now == before and sample not in begin and sample not in end:
            continue
        before = now
        active.update((number, conditions[number]) for number in begin.get(sample, ()))
        for number in end.get(sample, ()):
            del active[number]
        expiring = dict(value for sort, value, _, _ in active.values() if sort == "expiring")
        yield row[0], _row(_observations(list(active.values()), row), row[0], expiring)


def signature(counts: Counts) -> tuple[float, ...]:
    """Return the numbers of a sample on which health depends."""
    return (*(counts[1 + state] for state in _OF_VMS), counts[-1])


def next_change_s(conditions: Sequence[Condition], after_s: float) -> float:
    """Return the next instant at which a condition begins or ends, for example by a takeover."""
    edges_s = (at_s for _, _, *edges in conditions for at_s in edges if at_s > after_s)
    return min(edges_s, default=math.inf)


def _observations(active: Sequence[Condition], counts: Counts) -> Observations:
    values = defaultdict[str, list[Any]](list)
    for sort, value, _, _ in active:
        values[sort].append(value)
    down = next(iter(values["down VMs"]), VmCounts())
    starting = count_of(counts, VmDisplayState.WAITS, VmDisplayState.BOOTS) - down.restarting
    return Observations(
        services=dict(values["measured"]) | dict(values["downtime"]),
        has_unmeasured=bool(values["unmeasured"]),
        never_answered=list(dict.fromkeys(values["never answered"])),
        unanswered=list(dict.fromkeys(values[LossKind.CLIENT])),
        accounts=[_open_account(row, estimate, counts[0]) for row, estimate in values["account"]],
        recent_outages=[outage.as_of(counts[0]) for outage in values["recent outage"]],
        vms=replace(down, starting=starting),
        programs=ProgramTroubles(
            failing_probes=values["probe failing"],
            ended=values["program ended"],
            starting=values["program starting"],
            supervisor_answers=not values["supervisor away"],
        ),
        hosts_down={host: trouble for trouble in HostTrouble for host in values[trouble]},
        hosts_without_quorum=values["without quorum"],
        hosts_without_storage=values["without storage"],
        hosts_out_of_sync=values["out of sync"],
        datastores=dict(values["datastore"]),
        alarms=values["alarm"],
        vrm_answers=not counts[-1],
        gateway_answers=not values["gateway away"],
        lost_site=next(iter(values[LossKind.SITE]), ""),
    )


def _row(seen: Observations, now_s: float, expiring: Mapping[str, float]) -> Row:
    """Return the health. Recent downtime that falls is stored as of instant 0, with its rate."""
    health = assess(seen, count_alarms=False)
    recent = health.recent_outages
    rates = describe_outages([replace(it, lost_s=expiring.get(it.service, 0.0)) for it in recent])
    news = [it for it in health.problems if it.topic is not Topic.REPEATED_ALARMS]
    return {
        "level": health.level.value,
        "summary": health.summary,
        "problems": [
            [it.level.value, it.text, it.topic is Topic.ACCOUNTS] for it in news or health.problems
        ],
        "recent_outages": [
            [line.heading, written(line.lost_s + rate * now_s), written(line.ended_s)]
            + ([rate] if rate else [])
            for line, (_, rate, _) in zip(describe_outages(recent), rates, strict=True)
        ],
        "unanswered": len(seen.unanswered),
        "lost_site": seen.lost_site,
    }
