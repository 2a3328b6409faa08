"""Slow requests, which a gauge shows when they end. Hypotheses count them from their sending."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from fusion.chaos.experiment.evidence import AT_WORST, Measurement, ObservedFault, Run
from fusion.chaos.experiment.missing_requests import OF_LATENCY, parties_of
from fusion.chaos.experiment.spec import Condition

OF_ANSWERS = frozenset({"answered_share", "traffic_answered_share"})


def until_requests_end(condition: Condition, key: str, run: Run) -> list[ObservedFault]:
    """Return the faults of ``run``, each lengthened to the measurement at which the gauge ``key``
    shows the requests that were open at its end.
    """
    waits: list[tuple[float, float]] = []
    if condition.figure in OF_LATENCY:
        waits = [*_waits_for_answers(key, with_silent_senders(key, run.samples))]
    elif condition.figure in OF_ANSWERS:
        waits = [*_waits_for_errors(condition, key, run)]
    return [
        replace(it, ended_s=max([it.ended_s, *(to_s for at_s, to_s in waits if at_s < it.ended_s)]))
        for it in run.faults
    ]


def _waits_for_answers(key: str, samples: Sequence[Measurement]) -> Iterator[tuple[float, float]]:
    """Yield the earliest sending and the measurement of each latency that spans a measurement."""
    for before, sample in pairwise(samples):
        latency_s = sample.values.get(key, 0.0)
        if latency_s > sample.at_s - before.at_s:
            yield before.at_s - latency_s, sample.at_s


def _waits_for_errors(condition: Condition, key: str, run: Run) -> Iterator[tuple[float, float]]:
    """Yield the beginning of each gap in the answers, and the measurement of its first error.

    The errors of parties with shorter time limits may come before it.
    """
    errors_s = [sample.at_s for sample in run.samples if sample.values.get(key, 1.0) < 1.0]
    for party in parties_of(condition, run):
        if party.answered < party.requests:
            for from_s, to_s in party.gaps:
                failed_s = min(from_s + party.fails_after_s, to_s)
                yield from_s, next((at_s for at_s in errors_s if at_s > from_s), from_s)
                yield from_s, next((it.at_s for it in run.samples if it.at_s >= failed_s), failed_s)


def with_silent_senders(key: str, samples: Sequence[Measurement]) -> tuple[Measurement, ...]:
    """Return ``samples`` with the latency ``key`` as it is if silent senders wait for answers."""
    worst = AT_WORST + key
    return tuple(
        replace(sample, values={key: sample.values[worst]}) if worst in sample.values else sample
        for sample in samples
    )


def dated_back(key: str, samples: Sequence[Measurement]) -> tuple[Measurement, ...]:
    """Return ``samples`` in which each latency ``key`` also counts before, with its age then."""
    found, sent_s = [], math.inf
    for sample in reversed(samples):
        latency_s, age_s = sample.values.get(key), sample.at_s - sent_s
        is_older = latency_s is not None and age_s > latency_s
        found.append(replace(sample, values={key: age_s}) if is_older else sample)
        sent_s = min(sent_s, sample.at_s - (latency_s or 0.0))
    return tuple(reversed(found))


def with_missed_turns(key: str, samples: Sequence[Measurement]) -> tuple[Measurement, ...]:
    """Return ``samples`` in which the share ``key`` falls when senders begin to miss their turns,
    and not only when their requests fail.
    """
    found = []
    is_before_failure = False
    for sample in reversed(samples):
        worst = sample.values.get(AT_WORST + key)
        if is_before_failure and worst is not None:
            found.append(Measurement(sample.at_s, {key: worst}))
        else:
            found.append(sample)
            is_before_failure = sample.values.get(key, 1.0) < 1.0
    return tuple(reversed(found))
