"""Results of clients in a run, from all of their requests."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cluster.rpc.v1 import service_pb2
from cluster.tools.chaos.observation.measurements import ClientRequests
from fusion.arrays import Floats, Ints
from fusion.base.request_counts import Turns
from fusion.chaos.experiment.evidence import ClientResult
from fusion.spec import ClientSpec, Durability
from fusion.vms.guest.client_log import SkippedRequests

#: Limit of the latencies that are kept per client: the largest one of each period.
MOST_LATENCIES = 240

#: Time by which a request may end later than it is due, or be read later.
SLACK_S = 2.0

ReadBack = Mapping[str, service_pb2.ReadClientsReply.Client]


class _Skip(NamedTuple):
    """Skipped time, with the numbers of requests that one client has in it."""

    at_s: float
    lasting_s: float
    answered: int
    failed: int


def client_results(
    clients: Sequence[ClientSpec],
    requests: ClientRequests,
    zero_s: float,
    lasts_s: float,
    read_back: ReadBack,
    *,
    wanted: AbstractSet[str],
    existing: AbstractSet[str],
    skipped: Sequence[SkippedRequests] = (),
) -> tuple[ClientResult, ...]:
    """Return the results of all clients in a run of ``lasts_s`` that began at the gateway's
    ``zero_s``.

    ``read_back`` has the clients whose ledgers were read at the end, by name. ``wanted`` are the
    VMs that should run. The requests of others count from the first one. ``existing`` are the VMs
    that exist during the run. The ``skipped`` requests are not among ``requests``.
    """
    order = np.argsort(requests.client, kind="stable")
    bounds = np.searchsorted(requests.client[order], np.arange(len(clients) + 1)).tolist()
    seen = []
    for row, spec in enumerate(clients):
        ours = requests.rows(order[bounds[row] : bounds[row + 1]])
        ledger = read_back.get(spec.name)
        turns = requests.turns.get(row, Turns())
        skips = [
            _Skip(it.at_s, it.lasting_s, int(it.answered[row]), int(it.failed[row]))
            for it in skipped
        ]
        is_wanted = spec.vm in wanted
        result = _result_of(
            spec, ours, zero_s, lasts_s, ledger, turns=turns, expected=is_wanted, skips=skips
        )
        seen.append(replace(result, exists=not existing.isdisjoint(spec.vms)))
    return tuple(seen)


def _result_of(
    spec: ClientSpec,
    requests: ClientRequests,
    zero_s: float,
    lasts_s: float,
    ledger: service_pb2.ReadClientsReply.Client | None,
    *,
    turns: Turns,
    expected: bool,
    skips: Sequence[_Skip],
) -> ClientResult:
    ended_s = requests.ended_s[requests.answered] - zero_s
    asked = len(requests.client) > 0  # without requests, the availability is unknown
    began_s = 0.0 if expected or not asked else max(0.0, float(requests.sent_s[0]) - zero_s)
    last_s = max(lasts_s, ended_s[-1] if len(ended_s) else 0.0)
    points_s = np.concatenate(([began_s], ended_s, [last_s]))
    with_answers = [skip for skip in skips if skip.answered]
    gaps_s = np.diff(points_s - _skipped_before_s(points_s + zero_s, with_answers))
    usual_s = spec.every_s + spec.time_limit_s
    long = np.flatnonzero(gaps_s > (usual_s if asked else np.inf))
    waits_s = (requests.ended_s - np.maximum(requests.sent_s, zero_s))[~requests.answered]
    # Any run may end between a request and its usual answer.
    open_s = zero_s + last_s - turns.sent_s
    is_overdue = open_s > requests.latency_s[-1:].sum() + SLACK_S
    return ClientResult(
        name=spec.name,
        vm=spec.vm,
        requests=len(requests.client) + sum(skip.answered + skip.failed for skip in skips),
        answered=len(ended_s) + sum(skip.answered for skip in skips),
        longest_gap_s=float(gaps_s.max()) if asked else None,
        gaps=tuple((float(points_s[k]), float(points_s[k + 1])) for k in long.tolist()),
        latencies=_thinned(*_with_skipped(ended_s, requests.latency_s, with_answers, zero_s)),
        lost=ledger.lost if ledger is not None else None,
        lost_durable=ledger.lost_durable if ledger is not None else None,
        lost_reach_s=ledger.lost_reach_s if ledger is not None else None,
        expected=expected,
        complete=_kept_sending(spec, requests, turns, (zero_s + began_s, zero_s + last_s), skips),
        acknowledged=ledger is None or ledger.answered > 0,
        durable=spec.durability is Durability.DISK,
        began_s=began_s,
        unsent=turns.unsent,
        pending=turns.pending if is_overdue else 0,
        fails_after_s=spec.every_s + float(waits_s.max(initial=0.0)),
        members=spec.members,
        every_s=spec.every_s,
    )


def _skipped_before_s(instants_s: Floats, skips: Sequence[_Skip]) -> Floats:
    """Return the skipped time before each instant. An answer may end just after a skip began."""
    middles_s = [skip.at_s + skip.lasting_s / 2 for skip in skips]
    totals_s = np.cumsum([0.0, *(skip.lasting_s for skip in skips)])
    skipped_s: Floats = totals_s[np.searchsorted(middles_s, instants_s)]
    return skipped_s


def _kept_sending(
    spec: ClientSpec,
    requests: ClientRequests,
    turns: Turns,
    period_s: tuple[float, float],
    skips: Sequence[_Skip],
) -> bool:
    """Return whether a client sent or waited all the time. It does neither while the gateway is
    down or hangs. A move of its VM can cost it one more interval.
    """
    from_s, to_s = period_s
    free_s = np.append(from_s, requests.ended_s)
    next_sent_s = np.append(requests.sent_s, turns.sent_s if turns.pending else to_s)
    next_ended_s = np.append(requests.ended_s, to_s)
    if skips:  # it has sent in them as it did before
        free_s += _skipped_before_s(next_ended_s, skips) - _skipped_before_s(free_s, skips)
    pause_s = 2 * spec.every_s + SLACK_S
    sent_in_time = (next_sent_s - free_s).max() <= pause_s + SLACK_S
    ended_in_time = (next_ended_s - free_s).max() <= pause_s + spec.time_limit_s
    return bool(sent_in_time and ended_in_time)


def _with_skipped(
    at_s: Floats, latency_s: Floats, skips: Sequence[_Skip], zero_s: float
) -> tuple[Floats, Floats]:
    """Return the latencies with a sample of those in ``skips``, which repeat the one before."""
    for skip in skips:
        from_s = skip.at_s - zero_s
        count = min(skip.answered, MOST_LATENCIES)
        if place := int(np.searchsorted(at_s, from_s + skip.lasting_s / 2)):
            instants_s = np.linspace(at_s[place - 1], from_s + skip.lasting_s, count + 1)[1:]
            at_s = np.insert(at_s, place, instants_s)
            latency_s = np.insert(latency_s, place, np.full(count, latency_s[place - 1]))
    return at_s, latency_s


def _thinned(at_s: Floats, latency_s: Floats) -> tuple[tuple[float, float], ...]:
    """Return the largest latency of each of ``MOST_LATENCIES`` periods, to keep the peaks."""
    kept: Ints | slice = slice(None)
    if len(at_s) > MOST_LATENCIES:
        each, longer = divmod(len(at_s), MOST_LATENCIES)
        stretches = np.arange(MOST_LATENCIES)
        first = stretches * each + np.minimum(stretches, longer)
        stretch = np.searchsorted(first, np.arange(len(at_s)), side="right")
        kept = np.lexsort((-latency_s, stretch))[first]  # the largest one of each period is first
    at_s, latency_s = np.round(at_s[kept], 4), np.round(latency_s[kept], 6)
    return tuple(zip(at_s.tolist(), latency_s.tolist(), strict=True))
