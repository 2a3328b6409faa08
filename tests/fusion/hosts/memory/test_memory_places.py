"""Places of pages on overcommitted hosts: order of the mechanisms, and frames that add up."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fusion.arrays import Floats, Ints, sums
from fusion.hosts.memory.places import HOLD_S, Guests, Mechanism, Places, Reclaim, advance, spread
from fusion.hosts.memory.slowdown import BALLOON_COST, slowdown

STEP_S = 10.0
PAGES = 100_000
DESKTOP = 0.7  # share of the pages with content


def guests(needs: Iterable[float], *, reserved: float = 0.0, works: bool = True) -> Guests:
    """Return guests of one host with these needs, as shares of their memory."""
    need = np.array(list(needs))
    count = len(need)
    filled = np.full(count, round(DESKTOP * PAGES))
    return Guests(
        host=np.zeros(count, dtype=np.int64),
        size=np.full(count, PAGES),
        filled=filled,
        needed=np.minimum((need * PAGES).astype(np.int64), filled),
        reserved=np.full(count, round(reserved * PAGES)),
        works=np.full(count, works),
    )


class Host:
    """One host, whose guests stay or leave from one step to the next."""

    def __init__(self, vms: float) -> None:
        """``vms`` is the number of guests for which it has frames."""
        self.frames = np.array([round(vms * PAGES)])
        self.reclaim = Reclaim.none(1)
        self.places = Places(*np.zeros((5, 0), dtype=np.int64))
        self.now_s = 0.0
        self.starts: list[tuple[float, Mechanism]] = []
        self.ends: list[tuple[float, Mechanism]] = []

    def go_on(self, there: Guests, steps: int = 1) -> None:
        count = len(there.size)
        for _ in range(steps):
            before = self.reclaim.active
            new = max(count - len(self.places.written), 0)
            born = np.zeros((5, new), dtype=np.int64)
            born[1] = PAGES
            columns = zip(self.places, born, strict=True)
            places = Places(*(np.concatenate(both)[:count] for both in columns))
            self.places, self.reclaim = advance(
                there, places, self.frames, self.reclaim, now_s=self.now_s, lasting_s=STEP_S
            )
            for mechanism in Mechanism:
                now, then = self.reclaim.active[mechanism, 0], before[mechanism, 0]
                if now and not then:
                    self.starts.append((self.now_s, mechanism))
                elif then and not now:
                    self.ends.append((self.now_s, mechanism))
            self.check(there)
            self.now_s += STEP_S

    def check(self, there: Guests) -> None:
        """Frames never exceed those of the host, and reservations are kept."""
        for column in self.places:
            assert (column >= 0).all()
        frames = self.places.frames(there.size)
        assert (frames >= 0).all()
        assert sums(there.host, frames, 1) <= self.frames
        taken = self.places.ballooned + self.places.swapped
        assert (taken <= there.size - there.reserved).all()
        assert (self.places.swapped <= self.places.written).all()
        assert (
            self.places.written + self.places.ballooned + self.places.shared <= there.size
        ).all()


def test_mechanisms_start_and_end_in_order_under_slowly_changing_pressure() -> None:
    host = Host(vms=20.0)
    for count in (*range(10, 41, 5), *range(40, 4, -4)):
        host.go_on(guests([0.55] * count), steps=62)
    assert [mechanism for _, mechanism in host.starts] == list(Mechanism)
    assert [mechanism for _, mechanism in host.ends] == list(reversed(Mechanism))
    starts, ends = ([at_s for at_s, _ in each] for each in (host.starts, host.ends))
    assert starts == sorted(set(starts)) and ends == sorted(set(ends))


def test_constant_demand_moves_no_page() -> None:
    host, there = Host(vms=20.0), guests(np.linspace(0.2, 0.65, 40))
    host.go_on(there, steps=100)
    settled = host.places
    host.go_on(there, steps=100)
    assert all((then == now).all() for then, now in zip(settled, host.places, strict=True))


@settings(max_examples=15, deadline=None)
@given(st.lists(st.tuples(st.integers(1, 50), st.floats(0.0, 0.7)), min_size=1, max_size=12))
def test_no_mechanism_starts_twice_within_ten_minutes(phases: list[tuple[int, float]]) -> None:
    host = Host(vms=20.0)
    for count, need in phases:
        host.go_on(guests([need] * count), steps=9)
    for mechanism in Mechanism:
        starts = np.array([at_s for at_s, which in host.starts if which is mechanism])
        assert (np.diff(starts) > HOLD_S).all()


def test_reserved_memory_keeps_its_frames() -> None:
    host, there = Host(vms=20.0), guests([0.7] * 26, reserved=0.7)
    host.go_on(there, steps=50)
    assert host.reclaim.active[Mechanism.SWAPPING, 0] == 0
    assert (host.places.frames(there.size) >= 0.7 * PAGES).all()


@pytest.mark.parametrize("times", [1, 10, 160])
def test_balloons_are_enough_for_guests_that_fill_memory_beyond_their_needs(times: int) -> None:
    small = guests([0.3] * 40)
    there = small._replace(
        size=times * small.size, filled=times * small.filled, needed=times * small.needed
    )
    host = Host(vms=20.0 * times)
    host.go_on(there, steps=150)
    assert [mechanism for _, mechanism in host.starts] == [Mechanism.SHARING, Mechanism.BALLOONING]


def test_pages_that_nobody_needs_are_swapped_out_first() -> None:
    host, needs = Host(vms=20.0), [0.65] * 26 + [0.0] * 10
    there = guests(needs)._replace(works=np.array(needs) > 0)  # the last ten are paused
    arrived = np.full(36, there.filled[0])
    none = np.zeros_like(arrived)
    host.places = Places(arrived, there.size - arrived, none, none, none)
    host.go_on(there, steps=30)
    paused = host.places.swapped[26:]
    assert host.reclaim.active[Mechanism.SWAPPING, 0]
    assert paused.sum() > 0.95 * host.places.swapped.sum()


def test_a_host_with_enough_frames_reclaims_nothing() -> None:
    host, there = Host(vms=20.0), guests([0.7] * 18)
    host.go_on(there, steps=20)
    assert not host.reclaim.active.any()
    assert (host.places.frames(there.size) == PAGES).all()


def lost(needs: list[float], vms: float = 20.0, served_s: float = np.inf) -> Floats:
    host, there = Host(vms), guests(needs)
    host.go_on(there, steps=60)
    ones: Ints = np.ones(len(needs), dtype=np.int64)
    return slowdown(there, host.places, ones, served_s * ones).lost


def test_idle_guests_give_busy_ones_their_memory_for_little() -> None:
    busy, idle = lost([0.6] * 4 + [0.2] * 36)[[0, -1]]
    assert 0 < busy <= BALLOON_COST
    assert 0 < idle <= BALLOON_COST


def test_guests_lose_much_time_once_they_need_more_than_there_is() -> None:
    assert (lost([0.6] * 40) > 0.1).all()
    assert (lost([0.6] * 40, served_s=10.0) > 0.7).all()  # their datastore serves little


@given(st.lists(st.integers(0, 10**9), min_size=1, max_size=8), st.floats(0.0, 1.0))
def test_shares_add_up_and_fit(room: list[int], share: float) -> None:
    rooms, host = np.array(room, dtype=np.int64), np.zeros(len(room), dtype=np.int64)
    total = np.array([int(share * sum(room))])
    parts = spread(total, rooms, host)
    assert parts.sum() == total[0]
    assert (parts >= 0).all() and (parts <= rooms).all()
