"""Failure detectors with punctual, late, lost and early heartbeats, and the resulting verdicts."""

from __future__ import annotations

import math
from functools import cache
from itertools import product

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base.seeds import generator
from fusion.policy.availability.detector import (
    Detector,
    FixedCount,
    HostVerdict,
    PhiAccrual,
    detector_of,
    verdicts,
)
from fusion.policy.normal_tail import phi_of, quantile_of
from fusion.spec import DetectorKind, DetectorSpec

INTERVAL_S = 2.0


def fixed(rows: int = 1) -> FixedCount:
    return FixedCount(rows, interval_s=INTERVAL_S, misses=3)


def accrual(rows: int = 1, threshold: float = 8.0) -> PhiAccrual:
    return PhiAccrual(rows, interval_s=INTERVAL_S, threshold=threshold)


def beat(detector: Detector, until_s: float, *, row: int = 0, every_s: float = INTERVAL_S) -> float:
    """Watch ``row`` from 0 on, with heartbeats until ``until_s``; return the instant of the last
    one.
    """
    detector.watch(row, 0.0)
    last_s = 0.0
    while last_s + every_s <= until_s:
        last_s += every_s
        detector.record_heartbeat(row, last_s)
        detector.suspicion(last_s)
    return last_s


def limit_s(detector: Detector, last_s: float) -> float:
    """Return the silence after ``last_s`` at which row 0 becomes suspected."""
    low_s, high_s = 0.0, 1e6
    for _ in range(80):
        middle_s = (low_s + high_s) / 2
        if detector.suspicion(last_s + middle_s)[0]:
            high_s = middle_s
        else:
            low_s = middle_s
    return high_s


@pytest.mark.parametrize("kind", DetectorKind)
class TestBoth:
    def detector(self, kind: DetectorKind, rows: int) -> Detector:
        return detector_of(DetectorSpec(kind), rows, interval_s=INTERVAL_S, misses=3)

    def test_unwatched_rows_are_not_suspected(self, kind: DetectorKind) -> None:
        assert not self.detector(kind, 3).suspicion(1e9).any()

    def test_each_row_is_its_own(self, kind: DetectorKind) -> None:
        detector = self.detector(kind, 4)
        detector.watch(np.arange(3), 0.0)
        for now_s in np.arange(2.0, 100.0, INTERVAL_S):
            detector.record_heartbeat(np.array([0, 2]), now_s)
            detector.suspicion(now_s)
        assert detector.suspicion(100.0).tolist() == [False, True, False, False]

    def test_two_lost_heartbeats_are_allowed(self, kind: DetectorKind) -> None:
        detector = self.detector(kind, 1)
        last_s = beat(detector, 400.0)
        assert not detector.suspicion(last_s + 2.9 * INTERVAL_S)[0]
        assert detector.suspicion(last_s + 3.5 * INTERVAL_S)[0]

    def test_a_new_registration_restarts_the_silence(self, kind: DetectorKind) -> None:
        detector = self.detector(kind, 1)
        last_s = beat(detector, 100.0)
        assert detector.suspicion(last_s + 1000.0)[0]
        detector.watch(0, last_s + 1000.0)
        assert not detector.suspicion(last_s + 1001.0)[0]
        assert detector.suspicion(last_s + 1010.0)[0]

    def test_one_row_or_many_at_once_is_the_same(self, kind: DetectorKind) -> None:
        single, packed = self.detector(kind, 5), self.detector(kind, 5)
        rng = np.random.default_rng(1)
        single.watch(np.arange(5), 0.0)
        packed.watch(np.arange(5), 0.0)
        for beats in range(1, 200):
            now_s = INTERVAL_S * beats + rng.random()
            some = np.flatnonzero(rng.random(5) < 0.6)
            packed.record_heartbeat(some, now_s)
            for row in some.tolist():
                single.record_heartbeat(row, now_s)
            assert (single.suspicion(now_s + 3.0) == packed.suspicion(now_s + 3.0)).all()


def test_a_fixed_count_is_exact() -> None:
    detector = fixed()
    detector.watch(0, 10.0)
    assert not detector.suspicion(16.0)[0]
    assert detector.suspicion(16.001)[0]
    assert detector.why(0, 16.5) == "hasn't responded for 6.5 s, longer than 3 heartbeats of 2 s"


class TestAccrual:
    def test_without_a_history_it_is_as_after_heartbeats_in_time(self) -> None:
        young, old = accrual(), accrual()
        young.watch(0, 0.0)
        last_s = beat(old, 1000.0)
        expected_s = INTERVAL_S + quantile_of(8.0) * 0.4 * INTERVAL_S
        assert limit_s(young, 0.0) == pytest.approx(expected_s)
        assert limit_s(old, last_s) == pytest.approx(expected_s)

    def test_one_late_heartbeat_among_the_first_is_not_yet_a_rule(self) -> None:
        detector = accrual_at(0.0)
        detector.record_heartbeat(0, 2.0 * INTERVAL_S)
        before_s, after_s = limit_s(accrual_at(0.0), 0.0), limit_s(detector, 2.0 * INTERVAL_S)
        assert before_s < after_s < before_s + 0.2 * INTERVAL_S

    def test_the_limit_rises_with_lost_heartbeats(self) -> None:
        limits = []
        for loss in (0.0, 0.2, 0.4):
            detector, rng, last_s = accrual(), np.random.default_rng(1), 0.0
            detector.watch(0, 0.0)
            for beats in range(1, 1000):
                if rng.random() >= loss:
                    last_s = INTERVAL_S * beats
                    detector.record_heartbeat(0, last_s)
                    detector.suspicion(last_s)
            limits.append(limit_s(detector, last_s))
        assert limits[0] < limits[1] < limits[2]

    def test_gaps_older_than_the_window_do_not_count(self) -> None:
        detector, rng, now_s = accrual(), np.random.default_rng(1), 0.0
        detector.watch(0, 0.0)
        for _ in range(500):
            now_s += INTERVAL_S * rng.geometric(0.5)
            detector.record_heartbeat(0, now_s)
        noisy_s = limit_s(detector, now_s)
        for _ in range(100):
            now_s += INTERVAL_S
            detector.record_heartbeat(0, now_s)
        assert limit_s(detector, now_s) == pytest.approx(limit_s(accrual_at(now_s), now_s))
        assert noisy_s > 1.2 * limit_s(detector, now_s)

    def test_reports_between_heartbeats_do_not_shorten_what_is_expected(self) -> None:
        plain, busy = accrual_at(0.0), accrual_at(0.0)
        for beats in range(1, 300):
            for tenth in range(1, 10):
                busy.record_heartbeat(0, INTERVAL_S * (beats - 1 + tenth / 10))
            for detector in (plain, busy):
                detector.record_heartbeat(0, INTERVAL_S * beats)
        last_s = INTERVAL_S * 299
        assert limit_s(busy, last_s) == pytest.approx(limit_s(plain, last_s), rel=1e-6)

    def test_a_storm_of_reports_does_not_replace_the_history(self) -> None:
        detector, rng, now_s = accrual_at(0.0), np.random.default_rng(1), 0.0
        for _ in range(200):
            now_s += INTERVAL_S * rng.geometric(0.5)
            detector.record_heartbeat(0, now_s)
        before_s = limit_s(detector, now_s)
        for _ in range(15 * 10):
            now_s += INTERVAL_S / 10
            detector.record_heartbeat(0, now_s)
        assert limit_s(detector, now_s) > 0.8 * before_s

    def test_a_report_of_any_kind_is_a_sign_of_life(self) -> None:
        detector = accrual()
        last_s = beat(detector, 100.0)
        detector.record_heartbeat(0, last_s + 0.1)
        assert limit_s(detector, last_s) == pytest.approx(0.1 + limit_s(accrual_at(0.0), 0.0))

    def test_an_outage_does_not_blind_it(self) -> None:
        detector = accrual()
        last_s = beat(detector, 1000.0)
        before_s = limit_s(detector, last_s)
        detector.record_heartbeat(0, last_s + 3600.0)  # the VRM itself was stopped, and continues
        assert limit_s(detector, last_s + 3600.0) < 1.05 * before_s

    def test_phi_at_its_threshold_is_the_limit(self) -> None:
        detector = accrual(threshold=5.0)
        last_s = beat(detector, 100.0)
        at_limit_s = last_s + limit_s(detector, last_s)
        assert detector.phi(0, at_limit_s) == pytest.approx(5.0)
        assert detector.why(0, at_limit_s) == "hasn't responded for 5.4 s (phi 5.0, threshold 5)"

    @pytest.mark.parametrize("threshold", [1.0, 16.0, 400.0, 1e9])
    def test_any_threshold_has_a_limit_beyond_the_interval(self, threshold: float) -> None:
        last_s = limit_s(accrual_at(0.0, threshold), 0.0)
        assert INTERVAL_S < last_s < math.inf

    def test_a_higher_threshold_waits_longer(self) -> None:
        limits = [limit_s(accrual_at(0.0, phi), 0.0) for phi in (1.0, 2.0, 8.0, 16.0, 400.0)]
        assert limits == sorted(limits)
        assert len(set(limits)) == len(limits)

    @given(st.lists(st.floats(0.0, 1e4), max_size=150))
    def test_the_limit_is_finite_and_longer_than_the_interval(self, gaps_s: list[float]) -> None:
        detector, now_s = accrual(), 0.0
        detector.watch(0, now_s)
        for gap_s in gaps_s:
            now_s += gap_s
            detector.record_heartbeat(0, now_s)
            detector.suspicion(now_s)
        assert not detector.suspicion(now_s + INTERVAL_S)[0]
        assert detector.suspicion(now_s + 1e7)[0]


def accrual_at(now_s: float, threshold: float = 8.0) -> PhiAccrual:
    """Return a detector that watches its row from ``now_s`` on."""
    detector = accrual(threshold=threshold)
    detector.watch(0, now_s)
    return detector


FIXED, PHI = DetectorSpec(DetectorKind.FIXED), DetectorSpec(DetectorKind.PHI)
HOSTS, BEATS = 50, 600


@cache
def lossy(spec: DetectorSpec, loss: float, seed: int) -> tuple[int, float]:
    """Return the number of false suspicions of ``HOSTS``, and the mean time to detect a failure.

    The heartbeats lost at a lower rate of loss are also lost at a higher one.
    """
    rng = generator(seed, "heartbeats")
    detector = detector_of(spec, HOSTS, interval_s=INTERVAL_S, misses=3)
    detector.watch(np.arange(HOSTS), 0.0)
    suspected = np.zeros(HOSTS, dtype=np.bool_)
    last_s, mistakes = np.zeros(HOSTS), 0
    for beats in range(1, BEATS):
        now_s = INTERVAL_S * beats + 0.01 * float(rng.random())
        arrived = rng.random(HOSTS) >= loss
        detector.watch(np.flatnonzero(arrived & suspected), now_s)
        detector.record_heartbeat(np.flatnonzero(arrived & ~suspected), now_s)
        last_s[arrived] = now_s
        found = detector.suspicion(now_s + 0.5 * INTERVAL_S)
        mistakes += int((found & ~suspected).sum())
        suspected = found
    needed_s = np.full(HOSTS, np.nan)
    for silence_s in np.arange(0.0, 200.0, 0.25):
        found = detector.suspicion(INTERVAL_S * BEATS + silence_s)
        fresh = found & np.isnan(needed_s)
        needed_s[fresh] = (INTERVAL_S * BEATS + silence_s - last_s)[fresh]
        if found.all():
            break
    assert not np.isnan(needed_s).any()
    return mistakes, float(needed_s.mean())


@pytest.mark.seeds(1, 2, 3)
class TestUnderLoss:
    LOSSES = (0.0, 0.1, 0.2, 0.3, 0.4, 0.5)

    def test_more_loss_means_more_mistakes_of_a_fixed_count(self, seed: int) -> None:
        mistakes = [lossy(FIXED, loss, seed)[0] for loss in self.LOSSES]
        assert mistakes == sorted(set(mistakes))
        assert mistakes[0] == 0

    def test_phi_waits_longer_the_more_is_lost(self, seed: int) -> None:
        needed_s = [lossy(PHI, loss, seed)[1] for loss in self.LOSSES]
        assert needed_s == sorted(needed_s)
        assert needed_s[-1] > 1.5 * needed_s[0]

    def test_phi_is_mistaken_less_often_where_much_is_lost(
        self, seed: int, is_listed: bool
    ) -> None:
        factor = 3 if is_listed else 2  # by chance, one seed in twenty stays just below 3
        for loss in (0.2, 0.3, 0.4, 0.5):
            assert lossy(PHI, loss, seed)[0] < lossy(FIXED, loss, seed)[0] / factor

    def test_a_higher_threshold_trades_mistakes_for_time(self, seed: int) -> None:
        found = [lossy(DetectorSpec(DetectorKind.PHI, phi), 0.3, seed) for phi in (4.0, 8.0, 16.0)]
        mistakes, needed_s = [count for count, _ in found], [needed for _, needed in found]
        assert mistakes == sorted(mistakes, reverse=True)
        assert mistakes[0] > mistakes[-1]
        assert needed_s == sorted(needed_s)


class TestTail:
    # Abramowitz and Stegun, tables 26.1 and 26.2.
    @pytest.mark.parametrize(
        ("z", "phi"),
        [
            (0.0, 0.301029995664),
            (1.0, 0.799546),
            (3.0, 2.869699),
            (5.0, 6.54265),
            (10.0, 23.11805),
            (50.0, 544.96634),
        ],
    )
    def test_as_in_the_tables(self, z: float, phi: float) -> None:
        assert phi_of(z) == pytest.approx(phi, rel=1e-6)

    def test_both_sides_of_the_series_meet(self) -> None:
        assert phi_of(math.nextafter(30.0, 0.0)) == pytest.approx(phi_of(30.0), rel=1e-8)

    @given(st.floats(1e-6, 1e9))
    def test_the_quantile_is_the_inverse(self, phi: float) -> None:
        assert phi_of(quantile_of(phi)) == pytest.approx(phi, rel=1e-9)


# --- verdicts

LIMIT_S = 6.0
YOUNG, OLD, UNASKED = 1.0, 7.0, math.inf


def verdict(silent: bool, *ages_s: float, reports_isolated: bool = False) -> HostVerdict:
    codes = verdicts(
        np.array([silent]),
        np.array(ages_s)[:, np.newaxis],
        np.array([reports_isolated]),
        LIMIT_S,
    )
    return HostVerdict(int(codes[0]))


@pytest.mark.parametrize(
    ("silent", "ages_s", "reports_isolated", "expected"),
    [
        (False, (YOUNG,), False, HostVerdict.ALIVE),
        (False, (UNASKED,), False, HostVerdict.ALIVE),
        (False, (), False, HostVerdict.ALIVE),
        (False, (OLD,), False, HostVerdict.STORAGE_LESS),
        (False, (YOUNG, OLD), False, HostVerdict.STORAGE_LESS),
        (False, (UNASKED, YOUNG), False, HostVerdict.ALIVE),
        (False, (YOUNG,), True, HostVerdict.ALIVE),  # as of its last renewal
        (True, (YOUNG,), False, HostVerdict.CUT_OFF),
        (True, (YOUNG,), True, HostVerdict.ISOLATED),
        (True, (YOUNG, OLD), True, HostVerdict.ISOLATED),
        (True, (UNASKED, YOUNG), False, HostVerdict.CUT_OFF),
        (True, (OLD,), False, HostVerdict.DEAD),
        (True, (OLD,), True, HostVerdict.DEAD),  # its last report is outdated
        (True, (OLD, OLD), False, HostVerdict.DEAD),
        (True, (OLD, UNASKED), False, HostVerdict.DEAD),
        (True, (UNASKED,), True, HostVerdict.UNSURE),
        (True, (UNASKED, UNASKED), False, HostVerdict.UNSURE),
        (True, (), False, HostVerdict.UNSURE),
    ],
)
def test_verdicts(
    silent: bool, ages_s: tuple[float, ...], reports_isolated: bool, expected: HostVerdict
) -> None:
    assert verdict(silent, *ages_s, reports_isolated=reports_isolated) is expected


def test_a_row_of_ages_is_one_array() -> None:
    codes = verdicts(
        np.array([False, True, True]),
        np.array([YOUNG, YOUNG, OLD]),
        np.array([False, False, False]),
        LIMIT_S,
    )
    assert codes.tolist() == [HostVerdict.ALIVE, HostVerdict.CUT_OFF, HostVerdict.DEAD]


def test_hosts_with_any_heartbeat_are_never_dead() -> None:
    ages = (YOUNG, OLD, UNASKED)
    for silent, first, second, says in product((False, True), ages, ages, (False, True)):
        found = verdict(silent, first, second, reports_isolated=says)
        if YOUNG in (first, second):
            assert found is not HostVerdict.DEAD
        if not silent:
            assert found in (HostVerdict.ALIVE, HostVerdict.STORAGE_LESS)


@pytest.mark.parametrize("make", [fixed, accrual])
def test_only_watched_hosts_have_a_silence(make) -> None:
    detector = make(2)
    last_s = beat(detector, 10.0)
    assert detector.silences_s(last_s + 3.0).tolist() == [3.0, -math.inf]


@pytest.mark.parametrize("heartbeats", [0, 1, 85, 99, 100, 250])
def test_skipped_heartbeats_replace_old_delays_as_real_ones_do(heartbeats: int) -> None:
    exact, skipping = accrual(2), accrual(2)
    for detector in (exact, skipping):
        last_s = beat(detector, 150.0, every_s=5.0)
    for number in range(1, heartbeats + 1):
        exact.record_heartbeat(0, last_s + number * INTERVAL_S)
    skipping.move_heartbeats(lambda instants_s: instants_s + heartbeats * INTERVAL_S)
    now_s = last_s + heartbeats * INTERVAL_S + 8.0
    assert skipping.suspicion(now_s).tolist() == exact.suspicion(now_s).tolist()
    assert skipping.phi(0, now_s) == pytest.approx(exact.phi(0, now_s))
