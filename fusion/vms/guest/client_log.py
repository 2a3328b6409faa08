"""Log of the clients' requests, and the measures derived from it: gaps, latency and lost entries.

A log is one structured array ``[N]`` of ``ATTEMPT``, in the order in which the requests ended. A
client sends one request at a time and numbers its entries from 1; a request without an answer is
repeated with the same number. Instants are on the clients' own clock, in emulated seconds.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

from fusion.arrays import Bools, Floats, Ints, percentiles


class RequestOutcome(IntEnum):
    """Outcome of a request; the numbers are written to logs."""

    ANSWERED = 0
    UNAVAILABLE = 1  # no host answers for the VM
    TIMED_OUT = 2
    NOT_FOUND = 3  # the VM does not exist
    OUTDATED = 4  # the answer had an older epoch than an earlier one, so it is ignored
    FAILED = 5  # any other error


ATTEMPT = np.dtype(
    [
        ("client", np.int32),
        ("vm_number", np.int64),  # 0: not known; negative: at another site
        ("session", np.int32),  # session of the clients, which rises at each of their starts
        ("number", np.int64),
        ("sent_s", np.float64),
        ("ended_s", np.float64),
        ("outcome", np.int8),
        ("epoch", np.int64),  # of the answer
        # The request asked for an acknowledgement after the write to the volume.
        ("durable", np.bool_),
    ]
)

#: An array ``[N]`` of ``ATTEMPT``.
type Attempts = NDArray[np.void]


@dataclass(frozen=True, slots=True)
class Gaps:
    """Times without an answer, in order. If ``lasts`` is true, the last one has not ended at its
    ``to_s``.
    """

    from_s: Floats
    to_s: Floats
    lasts: bool

    @property
    def longest_s(self) -> float:
        """Longest gap, 0 if there is none."""
        return float((self.to_s - self.from_s).max(initial=0.0))

    def longer_than(self, threshold_s: float) -> Gaps:
        long = self.to_s - self.from_s > threshold_s
        return Gaps(self.from_s[long], self.to_s[long], self.lasts and bool(long[-1:].any()))


class SkippedRequests(NamedTuple):
    """Numbers of requests of each client ``[C]`` in skipped time. All of one client end alike."""

    at_s: float
    lasting_s: float
    answered: Ints
    failed: Ints
    #: Recent latencies of each client with answers, by its row. The skipped answers repeat them.
    latencies_s: dict[int, Floats]


class Restore(NamedTuple):
    """Return of a VM to a snapshot that was taken after ``since_s``; ``epoch`` began with it.

    ``vm_number`` is that of attempts: below 0 at the other site, whose epochs are its own.
    """

    since_s: float
    epoch: int
    vm_number: int


@dataclass(frozen=True, slots=True)
class Lost:
    """Acknowledged entries that are missing; ``durable`` of them were acknowledged as written.

    ``reach_s`` is the largest time span of a loss: from the acknowledgement of the last entry
    before it that still exists (or of the very first entry) to that of its last entry. Entries that
    an operator undid are ``rolled_back`` instead.
    """

    entries: int
    durable: int
    reach_s: float = 0.0
    rolled_back: int = 0


class ByClient:
    """Attempts of each of the clients 0 to ``clients`` - 1, in their order.

    The attempts of a client are collected on access, since that takes long for a log of several
    days.
    """

    def __init__(self, attempts: Attempts, clients: int) -> None:
        # Sorting columns of 16 bits takes a third of the time.
        client = attempts["client"].astype(np.uint16 if clients <= 1 << 16 else np.int32)
        self._attempts = attempts
        self._order = np.argsort(client, kind="stable")
        self._bounds = np.searchsorted(client[self._order], np.arange(clients + 1)).tolist()

    def __len__(self) -> int:
        return len(self._bounds) - 1

    def __getitem__(self, client: int) -> Attempts:
        return self._attempts.take(self._order[self._bounds[client] : self._bounds[client + 1]])

    def __iter__(self) -> Iterator[Attempts]:
        return map(self.__getitem__, range(len(self)))


def gaps(attempts: Attempts, session: int, now_s: float) -> Gaps:
    """Return the times between consecutive answers to one client; ``session`` lasts until
    ``now_s``.

    Time between sessions does not count. A past session ends with its last request. Each begins
    with its first request; the very first one with its first answer, if no request failed before.
    """
    from_s, to_s = [np.empty(0)], [np.empty(0)]
    bounds = np.flatnonzero(np.diff(attempts["session"])) + 1
    lasts = False
    for number, part in enumerate(np.split(attempts, bounds) if len(attempts) else ()):
        answered_s = part["ended_s"][part["outcome"] == RequestOutcome.ANSWERED]
        lasts = bool(part["session"][-1] == session)
        begins = number > 0 or part["outcome"][0] != RequestOutcome.ANSWERED
        began_s = part["sent_s"][: 1 if begins else 0]
        points_s = np.concatenate((began_s, answered_s, [now_s if lasts else part["ended_s"][-1]]))
        from_s.append(points_s[:-1])
        to_s.append(points_s[1:])
    starts_s = np.concatenate(from_s)
    return Gaps(starts_s, np.concatenate(to_s), lasts and len(starts_s) > 0)


def answered_of(attempts: Attempts) -> Attempts:
    """Return the attempts that got a response."""
    is_answered: Bools = attempts["outcome"] == RequestOutcome.ANSWERED
    return attempts[is_answered]


def latency_percentiles_s(attempts: Attempts, percents: Sequence[float]) -> list[float]:
    """Return the latency of answered requests at each of ``percents``; 0 if none was answered."""
    answered = answered_of(attempts)
    if len(answered) == 0:
        return [0.0] * len(percents)
    return percentiles(answered["ended_s"] - answered["sent_s"], percents)


def by_outcome(attempts: Attempts) -> dict[RequestOutcome, int]:
    """Return the number of attempts by outcome."""
    counts = np.bincount(attempts["outcome"], minlength=len(RequestOutcome))
    return {outcome: int(counts[outcome]) for outcome in RequestOutcome}


def missing(numbers: Ints, first: ArrayLike, last: ArrayLike) -> Ints:
    """Return the ``numbers`` that are in no run from ``first`` to ``last``, both inclusive.

    Runs may be in any order and may overlap.
    """
    starts, ends = np.asarray(first, dtype=np.int64), np.asarray(last, dtype=np.int64)
    order = np.argsort(starts, kind="stable")
    # Of all runs that begin at or before a number, only the one with the highest end matters.
    reach: Ints = np.concatenate(([0], np.maximum.accumulate(ends[order])))
    begun = np.searchsorted(starts[order], numbers, side="right")
    return numbers[reach[begun] < numbers]


def lost(
    attempts: Attempts,
    first: ArrayLike,
    last: ArrayLike,
    restores: Sequence[Restore] = (),
    skipped: Mapping[int, int] | None = None,
) -> Lost:
    """Compare the acknowledged entries of one client with the runs in its ledger, read
    afterwards. ``restores`` are those of its VM. See ``ClientSums`` for ``skipped``.
    """

    def count(entries: Ints) -> int:
        more = skipped or {}
        return len(entries) + sum(more[it] for it in np.intersect1d(entries, list(more)).tolist())

    answered = answered_of(attempts)
    numbers, row = np.unique(answered["number"], return_index=True)
    gone = missing(numbers, first, last)
    undone = np.isin(gone, numbers[_undone(answered[row], restores)])
    gone, rolled_back = gone[~undone], count(gone[undone])
    if not len(gone):
        return Lost(0, 0, rolled_back=rolled_back)
    durable = answered["number"][answered["durable"]]
    is_gone = np.isin(numbers, gone)
    acknowledged_s = np.maximum.accumulate(answered["ended_s"][row])  # in the order of the entries
    kept_s = np.maximum.accumulate(np.where(is_gone, acknowledged_s[0], acknowledged_s))
    return Lost(
        entries=count(gone),
        durable=count(gone[np.isin(gone, durable)]),
        reach_s=float((acknowledged_s - kept_s)[is_gone].max()),
        rolled_back=rolled_back,
    )


def _undone(answered: Attempts, restores: Sequence[Restore]) -> Bools:
    """Return which acknowledgements came after a snapshot, and before a return to it."""
    undone = np.zeros(len(answered), dtype=np.bool_)
    for since_s, epoch, vm_number in restores:
        there = answered["vm_number"] == vm_number
        earlier = there & (answered["epoch"] < epoch)
        # Answers of the other site came before the return if a later one here did.
        last_s = answered["ended_s"][earlier].max(initial=-np.inf)
        undone |= (answered["ended_s"] >= since_s) & (
            earlier | (~there & (answered["ended_s"] < last_s))
        )
    return undone
