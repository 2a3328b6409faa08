"""Search for the fewest moves that bring the loads of hosts close to their mean.

A beam search: it extends the best partial plans by one move at a time, and stops at the first
number of moves with which every host is within the tolerance. With a width of 1 it is a greedy
search. A move is rated by the two hosts that it changes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some
from fusion.policy.balancing.headroom import DEMAND, CostModel

#: Weight of squared distances from the mean, which decide between plans of equal excess.
_EVENNESS = 0.1

#: Moves after which the search ends if they bring no plan closer to the tolerance.
_PATIENCE = 4

#: Allowed rounding error of loads, as a share.
ROUNDING = 1e-9

#: Moves of units to hosts, by their places in the puzzle, that only help together: one, or two for
#: an exchange.
JointMoves = tuple[tuple[int, int], ...]


@dataclass(frozen=True, slots=True)
class Puzzle:
    """Units, which are VMs that move together, and hosts.

    ``sizes`` ``[Q, U]`` and ``held`` ``[Q, H]`` have the quantities of units and hosts, and
    ``most`` ``[Q, H]`` the largest that a host can hold. ``may`` ``[U, H]`` are the hosts that each
    unit can have. The loads that ``costs`` names are balanced. ``others`` hosts are left out of the
    puzzle, and ``others_load`` ``[L]`` are the sums of their loads.
    """

    sizes: Floats
    home: Ints
    may: Bools
    held: Floats
    most: Floats
    tolerance: float
    costs: CostModel
    duration_s: Floats  # [U]
    pause_s: Floats  # [U]
    others: int
    others_load: Floats
    aim: Floats

    def shares(self, held: Floats) -> Floats:
        """Return the loads ``[W, L, H]`` of hosts."""
        rows = list(self.costs.loads)
        shares: Floats = held[:, rows] / self.costs.capacity[rows]
        return shares

    def centre(self, shares: Floats) -> Floats:
        """Return the mean loads ``[W, L]``."""
        mean: Floats = (shares.sum(axis=2) + self.others_load) / (shares.shape[2] + self.others)
        return mean

    def excess(self, held: Floats) -> Floats:
        """Return the load ``[W]`` beyond the tolerance, summed over hosts, as a share of one."""
        return self._beyond(held).sum(axis=(1, 2))

    def far(self, held: Floats) -> Bools:
        """Return the hosts ``[H]`` with a load beyond the tolerance."""
        far: Bools = (self._beyond(held[None])[0] > ROUNDING).any(axis=0)
        return far

    def _beyond(self, held: Floats) -> Floats:
        shares = self.shares(held)
        distance = np.abs(shares - self.centre(shares)[:, :, None])
        return np.maximum(distance - self.tolerance, 0.0)


@dataclass(frozen=True, slots=True)
class _Beam:
    """Partial plans, ``W`` of them: quantities on hosts, units that can still move, net gains."""

    held: Floats  # [W, Q, H]
    free: Bools  # [W, U]
    gain: Floats  # [W]
    steps: tuple[tuple[JointMoves, ...], ...]

    @staticmethod
    def joined(beams: Sequence[_Beam]) -> _Beam:
        return _Beam(
            held=np.concatenate([beam.held for beam in beams]),
            free=np.concatenate([beam.free for beam in beams]),
            gain=np.concatenate([beam.gain for beam in beams]),
            steps=tuple(steps for beam in beams for steps in beam.steps),
        )

    def chosen(self, places: Ints) -> _Beam:
        steps = tuple(self.steps[place] for place in places.tolist())
        return _Beam(self.held[places], self.free[places], self.gain[places], steps)


def fewest_moves(
    puzzle: Puzzle, *, width: int, most: int, exchanges: bool = False
) -> tuple[tuple[JointMoves, ...], float]:
    """Return steps in an order in which each fits, and the excess that they leave.

    With ``exchanges``, two units of different hosts can change places where neither could move
    alone. Where the tolerance cannot be reached, the steps come as close to it as was found.
    """
    start = _Beam(
        held=puzzle.held[None],
        free=np.ones((1, puzzle.sizes.shape[1]), dtype=np.bool_),
        gain=np.zeros(1),
        steps=((),),
    )
    best, least, improved = start.steps[0], float(puzzle.excess(start.held)[0]), 0
    before: _Beam | None = None
    last: _Beam | None = start
    for number in range(1, most + 1):
        if least <= ROUNDING or number - improved > _PATIENCE:
            break
        before, last = last, _extended(puzzle, last, before if exchanges else None, width)
        if last is None:
            continue
        excess = puzzle.excess(last.held)
        reached = np.flatnonzero(excess <= ROUNDING)
        place = int(reached[last.gain[reached].argmax()]) if len(reached) else int(excess.argmin())
        if excess[place] < least - ROUNDING:
            best, least, improved = last.steps[place], float(excess[place]), number
    return best, least


def _extended(puzzle: Puzzle, last: _Beam | None, before: _Beam | None, width: int) -> _Beam | None:
    """Return the best plans that have one move more than ``last``, or two more than ``before``."""
    moved = _with_move(puzzle, last, width) if last is not None else None
    exchanged = _with_exchange(puzzle, before, width) if before is not None else None
    if moved is None or exchanged is None:
        return moved or exchanged
    both = _Beam.joined([moved, exchanged])
    return both.chosen(_distinct(distance_cost(puzzle, both.held).sum(axis=1), width))


def _with_move(puzzle: Puzzle, beam: _Beam, width: int) -> _Beam | None:
    """Return the best plans with one more move, or none if no move helps."""
    held, sizes, home = beam.held, puzzle.sizes, puzzle.home
    left = held[:, :, home] - sizes  # [W, Q, U]: the source without the unit
    joined = held[:, :, None, :] + sizes[None, :, :, None]  # [W, Q, U, H]
    fits = puzzle.may & beam.free[:, :, None]
    fits &= (joined <= puzzle.most[:, None, :] * (1 + ROUNDING)).all(axis=1)
    fits[:, np.arange(len(home)), home] = False

    now = distance_cost(puzzle, held)
    source = distance_cost(puzzle, left, home) - now[:, home]
    change = source[:, :, None] + distance_cost(puzzle, joined) - now[:, None, :]
    fits &= change < -ROUNDING
    unserved_mhz = puzzle.costs.unserved_mhz(held)
    gain = (unserved_mhz[:, home] - puzzle.costs.unserved_mhz(left, home))[:, :, None]
    gain = gain + unserved_mhz[:, None, :] - puzzle.costs.unserved_mhz(joined)
    gain *= np.maximum(puzzle.costs.interval_s - puzzle.duration_s, 0.0)[:, None]
    compression = puzzle.costs.compression(held)
    busy = compression[:, home][:, :, None] + compression[:, None, :]
    gain -= busy * puzzle.duration_s[:, None] + (puzzle.pause_s * sizes[DEMAND])[:, None]
    fits &= gain > 0
    if not some(fits):
        return None

    total = np.where(fits, now.sum(axis=1)[:, None, None] + change, np.inf).ravel()
    plan, unit, host = np.unravel_index(_distinct(total, width), fits.shape)
    new, free, row = held[plan], beam.free[plan], np.arange(len(plan))
    new[row, :, home[unit]] = left[plan, :, unit]
    new[row, :, host] = joined[plan, :, unit, host]
    free[row, unit] = False
    steps = tuple(
        (*beam.steps[p], ((u, h),))
        for p, u, h in zip(plan.tolist(), unit.tolist(), host.tolist(), strict=True)
    )
    return _Beam(new, free, beam.gain[plan] + gain[plan, unit, host], steps)


def _with_exchange(puzzle: Puzzle, beam: _Beam, width: int) -> _Beam | None:
    """Return the best plans with one more exchange of two units, or none if none helps."""
    held, sizes, home = beam.held, puzzle.sizes, puzzle.home
    one, two = np.triu_indices(len(home), 1)
    apart = puzzle.may[one, home[two]] & puzzle.may[two, home[one]] & (home[one] != home[two])
    one, two = one[apart], two[apart]
    a, b = home[one], home[two]
    difference = sizes[:, two] - sizes[:, one]
    new_a, new_b = held[:, :, a] + difference, held[:, :, b] - difference  # [W, Q, P]
    most_a, most_b = puzzle.most[:, a] * (1 + ROUNDING), puzzle.most[:, b] * (1 + ROUNDING)
    # One can go before two leaves, or the other way round.
    one_first = np.all(held[:, :, b] + sizes[:, one] <= most_b, axis=1)
    two_first = np.all(held[:, :, a] + sizes[:, two] <= most_a, axis=1)
    fits = (one_first | two_first) & beam.free[:, one] & beam.free[:, two]
    fits &= (new_a <= most_a).all(axis=1) & (new_b <= most_b).all(axis=1)

    now = distance_cost(puzzle, held)
    change = distance_cost(puzzle, new_a, a) + distance_cost(puzzle, new_b, b)
    change -= now[:, a] + now[:, b]
    fits &= change < -ROUNDING
    unserved_mhz = puzzle.costs.unserved_mhz(held)
    duration_s = puzzle.duration_s[one] + puzzle.duration_s[two]
    gain = (
        unserved_mhz[:, a]
        - puzzle.costs.unserved_mhz(new_a, a)
        + unserved_mhz[:, b]
        - puzzle.costs.unserved_mhz(new_b, b)
    )
    gain *= np.maximum(puzzle.costs.interval_s - duration_s, 0.0)
    compression = puzzle.costs.compression(held)
    paused = puzzle.pause_s * sizes[DEMAND]
    gain -= (compression[:, a] + compression[:, b]) * duration_s + paused[one] + paused[two]
    fits &= gain > 0
    if not some(fits):
        return None

    total = np.where(fits, now.sum(axis=1)[:, None] + change, np.inf).ravel()
    plan, pair = np.unravel_index(_distinct(total, width), fits.shape)
    new, free, row = held[plan], beam.free[plan], np.arange(len(plan))
    new[row, :, a[pair]] = new_a[plan, :, pair]
    new[row, :, b[pair]] = new_b[plan, :, pair]
    free[row, one[pair]] = free[row, two[pair]] = False
    steps = []
    for p, q in zip(plan.tolist(), pair.tolist(), strict=True):
        to_b, to_a = (int(one[q]), int(b[q])), (int(two[q]), int(a[q]))
        steps.append((*beam.steps[p], (to_b, to_a) if one_first[p, q] else (to_a, to_b)))
    return _Beam(new, free, beam.gain[plan] + gain[plan, pair], tuple(steps))


def _distinct(total: Floats, width: int) -> Ints:
    """Return the places of the lowest entries; of equal ones, which are usually the same moves in
    another order, or of equal VMs, only the first.
    """
    count = min(len(total), width * 16)
    limit = np.partition(total, count - 1)[count - 1] if count < len(total) else np.inf
    lowest = np.flatnonzero((total <= limit) & (total < np.inf))
    lowest = lowest[total[lowest].argsort(kind="stable")]
    first = np.ones(len(lowest), dtype=np.bool_)
    first[1:] = np.diff(total[lowest]) > ROUNDING * 10
    found: Ints = lowest[first][:width]
    return found


def distance_cost(puzzle: Puzzle, held: Floats, hosts: Ints | slice = slice(None)) -> Floats:
    """Return the cost ``[W, …]`` of the distance of ``hosts`` from the mean.

    ``held`` is ``[W, Q, …]``.
    """
    total: Floats | None = None
    for place, row in enumerate(puzzle.costs.loads):
        distance = np.abs(held[:, row] / puzzle.costs.capacity[row][hosts] - puzzle.aim[place])
        cost = np.maximum(distance - puzzle.tolerance, 0.0) + _EVENNESS * distance**2
        total = cost if total is None else total + cost
    assert total is not None
    return total
