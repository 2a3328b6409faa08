"""Processor demand of the VMs of a study, by parts that are evaluated as arrays."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats, Ints

if TYPE_CHECKING:  # studies of traces need neither workloads nor random generators
    from fusion.spec import Workload
    from fusion.vms.guest.workload import Loads

#: Evaluations of the shortest wave during its period, at least; ticks can be longer than that.
WAVE_STEPS = 256


class LoadPart(Protocol):
    """Loads of N VMs as shares of their vCPUs × MHz, each from 0 to 1."""

    def at(self, at_s: float) -> Floats:
        """Return the loads ``[N]`` at an instant."""
        ...

    def next_change(self, after_s: float) -> float:
        """Return the next instant at which a load changes; infinite if there is none."""
        ...

    def of(self, rows: Ints) -> LoadPart:
        """Return the loads of ``rows`` among the N, in this order; rows may repeat."""
        ...

    def expected(self) -> Floats:
        """Return the expected loads ``[N]``, as ``fusion.vms.guest.expected`` defines them."""
        ...

    def sources(self) -> Ints:
        """Return a number for each load ``[N]``; equal loads have the same one."""
        ...


def sample_at(at_s: float, interval_s: float) -> int:
    """Return the number of the sample that holds at ``at_s``."""
    # The start of a sample is a rounded product, so the quotient may be just below its number.
    sample = int(at_s // interval_s)
    return sample + ((sample + 1) * interval_s <= at_s)


class Samples(NamedTuple):
    """Loads from traces of one length: percentages ``[S, T]``, one row every ``interval_s``.

    VM ``i`` follows the trace ``column[i]``, which starts again at its end. Integers and floats of
    any size will do.
    """

    percents: NDArray[Any]
    interval_s: float
    column: Ints

    def at(self, at_s: float) -> Floats:
        sample = sample_at(at_s, self.interval_s) % len(self.percents)
        loads: Floats = self.percents[sample].take(self.column) / 100.0
        return loads

    def next_change(self, after_s: float) -> float:
        return (sample_at(after_s, self.interval_s) + 1) * self.interval_s

    def until(self, from_s: float, until_s: float, most: int) -> tuple[Floats, Floats]:
        """Return the instants ``[K + 1]`` and the loads ``[K, N]`` of the next samples, in the way
        of ``Load.until``.
        """
        first = sample_at(from_s, self.interval_s)
        count = min(math.ceil(until_s / self.interval_s) - first, most)
        samples = np.arange(first, first + count + 1)
        edges_s = np.minimum(samples * self.interval_s, until_s)
        edges_s[0] = from_s
        if edges_s[-2] >= until_s:  # a rounded product
            samples, edges_s = samples[:-1], edges_s[:-1]
        rows = self.percents[samples[:-1] % len(self.percents)]
        return edges_s, rows.take(self.column, axis=1) / 100.0

    def of(self, rows: Ints) -> Samples:
        return Samples(self.percents, self.interval_s, self.column[rows])

    def sources(self) -> Ints:
        return self.column

    def expected(self) -> Floats:
        rounded = np.rint(self.percents, dtype=np.float64)
        most = np.minimum(rounded.mean(axis=0) + rounded.std(axis=0), rounded.max(axis=0))
        loads: Floats = most[self.column] / 100.0
        return loads


class UnequalSamples(NamedTuple):
    """Loads from traces of different lengths, one after the other in ``percents``.

    VM ``i`` follows the trace of ``length[i]`` samples that begins at ``first[i]``.
    """

    percents: NDArray[Any]
    interval_s: float
    first: Ints
    length: Ints

    def at(self, at_s: float) -> Floats:
        sample = sample_at(at_s, self.interval_s)
        loads: Floats = self.percents.take(self.first + sample % self.length) / 100.0
        return loads

    def next_change(self, after_s: float) -> float:
        return (sample_at(after_s, self.interval_s) + 1) * self.interval_s

    def of(self, rows: Ints) -> UnequalSamples:
        return self._replace(first=self.first[rows], length=self.length[rows])

    def sources(self) -> Ints:
        return self.first

    def expected(self) -> Floats:
        loads = np.empty(len(self.first))
        known: dict[tuple[int, int], float] = {}
        for row, (first, length) in enumerate(
            zip(self.first.tolist(), self.length.tolist(), strict=True)
        ):
            if (first, length) not in known:
                rounded = np.rint(self.percents[first : first + length], dtype=np.float64)
                most = min(rounded.mean() + rounded.std(), rounded.max())
                known[first, length] = float(most) / 100.0
            loads[row] = known[first, length]
        return loads


class Formulas:
    """Loads from workloads of the datacenter file, each of which several VMs can have.

    VM ``i`` has ``workloads[which[i]]``. As on a host, changes count from the next tick on: with
    many VMs, there is one at almost every instant. Smooth workloads are computed anew every
    ``tick_s``, or 256 times in the shortest period if that is less often.
    """

    def __init__(
        self, workloads: Sequence[Workload], which: Ints, seeds: Sequence[int], tick_s: float
    ) -> None:
        from fusion.spec import Sine
        from fusion.vms.guest.workload import WorkloadBank

        bank = WorkloadBank(tick_s)
        slots = [bank.add(each, seed) for each, seed in zip(workloads, seeds, strict=True)]
        self._loads: Loads = bank.loads(np.array(slots, dtype=np.int64))
        self._workloads, self._which, self._seeds = tuple(workloads), which, tuple(seeds)
        periods_s = [each.period_s for each in workloads if isinstance(each, Sine)]
        self._tick_s = tick_s
        self._wave_s = max(tick_s, min(periods_s, default=0.0) / WAVE_STEPS)

    def __reduce__(self) -> tuple[type[Formulas], tuple[Any, ...]]:
        # Loads that are drawn as time passes cannot be copied, but begin again from their seeds.
        return Formulas, (self._workloads, self._which, self._seeds, self._tick_s)

    def at(self, at_s: float) -> Floats:
        return self._loads.at(at_s)[self._which]

    def next_change(self, after_s: float) -> float:
        step_s = self._loads.next_change(after_s)
        if step_s < math.inf:
            tick = max(
                math.ceil(step_s / self._tick_s - 1e-9), sample_at(after_s, self._tick_s) + 1
            )
            step_s = tick * self._tick_s
        if not self._loads.waving:
            return step_s
        return min(step_s, (sample_at(after_s, self._wave_s) + 1) * self._wave_s)

    def steady_until(self, from_s: float) -> float:
        """Return an instant before which ``at`` returns the same as at ``from_s``."""
        until_s = min(self._loads.next_change(from_s), self.next_change(from_s))
        if self._loads.waving:
            return min(until_s, (sample_at(from_s, self._tick_s) + 1) * self._tick_s)
        return until_s

    def of(self, rows: Ints) -> Formulas:
        chosen = object.__new__(Formulas)
        chosen.__dict__.update(self.__dict__, _which=self._which[rows])
        return chosen

    def sources(self) -> Ints:
        from fusion.spec import Bursts

        first: dict[object, int] = {}
        numbers = [  # bursts of two VMs are never equal
            place if isinstance(each, Bursts) else first.setdefault(each, place)
            for place, each in enumerate(self._workloads)
        ]
        return np.array(numbers, dtype=np.int64)[self._which]

    def expected(self) -> Floats:
        from fusion.vms.guest.expected import expected_percent

        loads = [expected_percent(each) / 100.0 for each in self._workloads]
        return np.array(loads, dtype=np.float64)[self._which]


class Load:
    """Demand of V VMs: ``full_mhz`` ``[V]`` × their loads.

    Each of ``parts`` has the loads of the VMs in its rows; every VM is in one part.
    """

    def __init__(self, full_mhz: Floats, parts: Sequence[tuple[Ints, LoadPart]]) -> None:
        self.full_mhz = full_mhz
        self.parts = tuple(parts)
        self._places: tuple[Ints, Ints] | None = None
        self._expected: Floats | None = None  # shares of ``full_mhz``

    @property
    def length_s(self) -> float:
        """Length of the longest trace, 0 if there is none."""
        lengths_s = [0.0]
        for _, part in self.parts:
            if isinstance(part, Samples):
                lengths_s.append(len(part.percents) * part.interval_s)
            elif isinstance(part, UnequalSamples):
                lengths_s.append(int(part.length.max(initial=0)) * part.interval_s)
        return max(lengths_s)

    def demand_mhz(self, at_s: float) -> Floats:
        """Return the demand ``[V]`` at an instant."""
        if len(self.parts) == 1 and self._in_order(self.parts[0][0]):
            return self.parts[0][1].at(at_s) * self.full_mhz
        demand = np.empty(len(self.full_mhz))
        for rows, part in self.parts:
            demand[rows] = part.at(at_s)
        demand *= self.full_mhz
        return demand

    def next_change(self, after_s: float) -> float:
        """Return the next instant at which a demand changes; infinite if there is none."""
        return min((part.next_change(after_s) for _, part in self.parts), default=math.inf)

    def steady_until(self, from_s: float) -> float:
        """Return an instant before which ``demand_mhz`` returns the same as at ``from_s``.

        Formulas can change before the tick that ``next_change`` returns.
        """
        return min(
            (
                part.steady_until(from_s)
                if isinstance(part, Formulas)
                else part.next_change(from_s)
                for _, part in self.parts
            ),
            default=math.inf,
        )

    def until(self, from_s: float, until_s: float, most: int) -> tuple[Floats, Floats]:
        """Return the next instants ``[K + 1]`` from ``from_s`` on at which demands change, up to
        ``until_s``, and the demands ``[K, V]`` between them. There are at most ``most``.
        """
        part = self.parts[0][1] if len(self.parts) == 1 else None
        if isinstance(part, Samples) and self._in_order(self.parts[0][0]):
            instants_s, loads = part.until(from_s, until_s, most)
            loads *= self.full_mhz
            return instants_s, loads
        edges_s, demands = [from_s], list[Floats]()
        while edges_s[-1] < until_s and len(demands) < most:
            demands.append(self.demand_mhz(edges_s[-1]))
            edges_s.append(min(self.next_change(edges_s[-1]), until_s))
        return np.array(edges_s), demands[0][None] if len(demands) == 1 else np.array(demands)

    def expected_mhz(self) -> Floats:
        """Return the expected demand ``[V]``."""
        if self._expected is None:
            self._expected = np.empty(len(self.full_mhz))
            for rows, part in self.parts:
                self._expected[rows] = part.expected()
        return self._expected * self.full_mhz

    def on(self, full_mhz: Floats) -> Load:
        """Return a copy for VMs with the processors ``full_mhz``."""
        load = Load(full_mhz, self.parts)
        load._expected = self._expected
        return load

    def sources(self) -> Ints:
        """Return a number for the load of each VM ``[V]``; equal loads have the same one."""
        found = np.zeros(len(self.full_mhz), dtype=np.int64)
        for number, (rows, part) in enumerate(self.parts):
            found[rows] = part.sources() * len(self.parts) + number
        return found

    def drawn(self, rows: Ints) -> Load:
        """Return the demand of copies of the VMs in ``rows``, which may repeat."""
        if self._places is None:
            part_of, place = np.zeros((2, len(self.full_mhz)), dtype=np.int64)
            for index, (members, _) in enumerate(self.parts):
                part_of[members], place[members] = index, np.arange(len(members))
            self._places = part_of, place
        part_of, place = self._places
        drawn = []
        for index, (_, part) in enumerate(self.parts):
            copies = np.flatnonzero(part_of[rows] == index)
            if copies.size:
                drawn.append((copies, part.of(place[rows[copies]])))
        load = Load(self.full_mhz[rows], drawn)
        load._expected = None if self._expected is None else self._expected[rows]
        return load

    def _in_order(self, rows: Ints) -> bool:
        """Return whether ``rows`` are those of all VMs. Rows of a part are in rising order."""
        return len(rows) == len(self.full_mhz)
