"""Token buckets: the bound over any window, and use under demand. Settings of ports."""

from __future__ import annotations

import math

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.shaping.buckets import LEAST_BURST_S, TokenBuckets
from fusion.networks.shaping.limits import violations
from fusion.networks.shaping.settings import MBIT, PortShaping, RateLimit

#: Rounding of sums of some 10^10 bits.
ROUNDING_BITS = 0.01

limits = st.builds(
    lambda average, factor, burst: RateLimit(average * MBIT, average * factor * MBIT, burst * MBIT),
    st.sampled_from([1, 3, 100, 2500]),
    st.sampled_from([1, 1.5, 4]),
    st.sampled_from([1, 10, 400]),
)
#: Times between messages in seconds, and their sizes in bits.
arrivals = st.lists(
    st.tuples(
        st.sampled_from([0.0, 0.001, 0.03, 1.0, 20.0]) | st.floats(0, 2),
        st.sampled_from([500.0, 12_000.0, 1e6]) | st.floats(1, 2e6),
    ),
    min_size=1,
    max_size=60,
)


def limited(*ports: RateLimit) -> TokenBuckets:
    buckets = TokenBuckets(len(ports))
    for row, limit in enumerate(ports):
        buckets.set_limit(row, limit, 0.0)
    return buckets


def send(buckets: TokenBuckets, at_s: np.ndarray, bits: np.ndarray, port: int = 0) -> np.ndarray:
    return buckets.send(np.full(len(at_s), port), at_s, bits)


def most_over_any_window(at_s: np.ndarray, bits: np.ndarray, rate_bps: float) -> float:
    """Return the largest excess of the traffic of a window over ``rate · window``, in bits."""
    excess = np.cumsum(bits) - rate_bps * at_s
    before = np.concatenate(([0.0], np.cumsum(bits)[:-1])) - rate_bps * at_s
    return float(np.max(excess - np.minimum.accumulate(before)))


class TestMessages:
    @given(limits, arrivals)
    def test_never_more_than_the_rate_and_one_burst(
        self, limit: RateLimit, sent: list[tuple[float, float]]
    ) -> None:
        gaps, sizes = np.array(sent).T
        at_s = np.cumsum(gaps)
        passed = np.isfinite(send(limited(limit), at_s, sizes))
        if passed.any():
            most = most_over_any_window(at_s[passed], sizes[passed], limit.average_bps)
            assert most <= limit.burst + ROUNDING_BITS

    @given(limits, arrivals)
    def test_they_leave_in_order_and_no_faster_than_the_peak(
        self, limit: RateLimit, sent: list[tuple[float, float]]
    ) -> None:
        gaps, sizes = np.array(sent).T
        at_s = np.cumsum(gaps)
        delay_s = send(limited(limit), at_s, sizes)
        passed = np.isfinite(delay_s)
        left_s, left = (at_s + delay_s)[passed], sizes[passed]
        assert (np.diff(left_s) >= 0).all()
        assert (delay_s[passed] >= left / limit.peak * (1 - 1e-9)).all()
        if passed.any():
            most = most_over_any_window(left_s, left, limit.peak)
            assert most <= left.max() + ROUNDING_BITS

    @given(limits, st.floats(1.05, 10), st.sampled_from([1_000.0, 12_000.0, 60_000.0]))
    def test_at_least_98_percent_are_used_under_demand(
        self, limit: RateLimit, demand: float, size: float
    ) -> None:
        count = 400
        at_s = np.arange(count) * size / (limit.average_bps * demand)
        buckets = limited(limit)
        send(buckets, np.zeros(1), np.array([limit.burst]))  # so that no burst helps
        passed = np.isfinite(send(buckets, at_s, np.full(count, size)))
        assert passed.sum() * size >= 0.98 * limit.average_bps * at_s[-1] - size

    @given(st.lists(st.tuples(st.integers(0, 3), limits), min_size=1), arrivals, st.data())
    def test_ports_together_are_as_each_alone(
        self,
        settings: list[tuple[int, RateLimit]],
        sent: list[tuple[float, float]],
        data: st.DataObject,
    ) -> None:
        ports = [dict(settings).get(port, RateLimit()) for port in range(4)]
        gaps, sizes = np.array(sent).T
        at_s = np.cumsum(gaps)
        row = np.array(
            data.draw(st.lists(st.integers(0, 3), min_size=len(at_s), max_size=len(at_s)))
        )
        together = limited(*ports).send(row, at_s, sizes)
        for port, limit in enumerate(ports):
            mine = row == port
            alone, buckets = [], limited(limit)
            for instant, size in zip(at_s[mine], sizes[mine], strict=True):
                alone += send(buckets, np.array([instant]), np.array([size])).tolist()
            assert together[mine].tolist() == alone

    def test_a_bucket_holds_the_burst_and_not_a_second_of_the_rate_besides(self) -> None:
        buckets = limited(RateLimit(100 * MBIT, burst_bits=10 * MBIT))
        delays = send(buckets, np.full(20, 3600.0), np.full(20, 1 * MBIT))
        assert np.isfinite(delays).sum() == 10

    def test_delays_show_the_peak(self) -> None:
        buckets = limited(RateLimit(10 * MBIT, 20 * MBIT, 4 * MBIT))
        delays = send(buckets, np.array([0.0, 0.0, 0.05]), np.full(3, 1 * MBIT))
        assert delays.tolist() == pytest.approx([0.05, 0.1, 0.1])

    def test_without_a_limit_nothing_is_delayed(self) -> None:
        assert send(limited(RateLimit()), np.zeros(3), np.full(3, 1e12)).tolist() == [0, 0, 0]


class TestBulkTraffic:
    @given(
        limits,
        st.lists(st.tuples(st.floats(0.01, 30), st.floats(0, 1)), min_size=1, max_size=12),
        st.floats(0, 0.02),
    )
    def test_it_keeps_the_bound_together_with_messages(
        self, limit: RateLimit, changes: list[tuple[float, float]], beside: float
    ) -> None:
        """Links leave a part of the highest rate; messages of a share ``beside`` of it pass too."""
        buckets, now_s, rate = limited(limit), 0.0, 0.0
        at_s, bits = [0.0], [0.0]
        for lasting_s, part in changes:
            until_s = now_s + lasting_s
            while now_s < until_s:
                rate = float(buckets.bulk_most_bps(now_s)[0]) * part
                buckets.set_bulk(np.array([rate]), now_s)
                next_s = min(until_s, buckets.next_change())
                assert next_s > now_s
                size = beside * limit.average_bps * (next_s - now_s)
                passed = size and math.isfinite(
                    send(buckets, np.array([next_s]), np.array([size]))[0]
                )
                at_s.append(next_s)
                bits.append(rate * (next_s - now_s) + (size if passed else 0.0))
                now_s = next_s
        # The bits of an interval count at its end, so the window begins one interval earlier.
        sent, began_s = np.cumsum(bits), np.array(at_s)
        for start in range(len(at_s)):
            window = began_s[start:] - began_s[start]
            allowed = limit.average_bps * window + limit.burst + ROUNDING_BITS
            assert (sent[start:] - sent[start] <= allowed).all()

    @given(limits)
    def test_at_least_98_percent_are_used_in_the_long_run(self, limit: RateLimit) -> None:
        buckets, now_s, sent, changes = limited(limit), 0.0, 0.0, 0
        while now_s < 1000:
            rate = buckets.bulk_most_bps(now_s)
            buckets.set_bulk(rate, now_s)
            next_s = min(buckets.next_change(), 1000.0)
            sent, now_s, changes = sent + rate[0] * (next_s - now_s), next_s, changes + 1
        assert 0.98 * limit.average_bps * 1000 <= sent <= limit.average_bps * 1000 + limit.burst
        assert changes <= 2  # at the start, and after the burst

    def test_a_burst_comes_first_and_then_the_average(self) -> None:
        buckets = limited(RateLimit(100 * MBIT, 1000 * MBIT, 2000 * MBIT))
        burst = buckets.bulk_most_bps(0.0)
        buckets.set_bulk(burst, 0.0)
        assert burst[0] == pytest.approx(990 * MBIT)
        end_s = buckets.next_change()
        assert end_s == pytest.approx(1800 / 890)
        assert buckets.bulk_most_bps(end_s)[0] == pytest.approx(99 * MBIT)

    def test_bursts_last_long_enough_to_change_rates_seldom(self) -> None:
        buckets = limited(RateLimit(100 * MBIT, 10_000 * MBIT, 1 * MBIT))
        buckets.set_bulk(buckets.bulk_most_bps(0.0), 0.0)
        assert buckets.next_change() >= LEAST_BURST_S

    def test_ports_without_a_limit_are_never_due(self) -> None:
        buckets = limited(RateLimit())
        assert buckets.bulk_most_bps(5.0).tolist() == [math.inf]
        buckets.set_bulk(np.array([1e10]), 5.0)
        assert buckets.next_change() == math.inf


class TestChanges:
    def test_a_changed_limit_does_not_disturb_other_ports(self) -> None:
        limit = RateLimit(10 * MBIT)
        left, changed = limited(limit, limit), limited(limit, limit)
        for buckets in (left, changed):
            buckets.send(np.array([0, 1]), np.zeros(2), np.full(2, 4 * MBIT))
        changed.set_limit(1, RateLimit(500 * MBIT), 0.2)
        assert left.tokens(0, 0.5) == changed.tokens(0, 0.5) == pytest.approx(10 * MBIT)
        again = [
            buckets.send(np.zeros(3, int), np.full(3, 0.5), np.full(3, 4 * MBIT))
            for buckets in (left, changed)
        ]
        assert again[0].tolist() == again[1].tolist()

    def test_a_new_limit_neither_fills_nor_overfills_the_bucket(self) -> None:
        buckets = limited(RateLimit(10 * MBIT))
        send(buckets, np.zeros(1), np.array([8 * MBIT]))
        buckets.set_limit(0, RateLimit(100 * MBIT), 0.0)
        assert buckets.tokens(0, 0.0) == 2 * MBIT
        buckets.set_limit(0, RateLimit(1 * MBIT), 0.0)
        assert buckets.tokens(0, 0.0) == 1 * MBIT

    def test_a_port_takes_its_tokens_to_another_host(self) -> None:
        source, destination = limited(RateLimit(10 * MBIT)), TokenBuckets()
        send(source, np.zeros(1), np.array([9 * MBIT]))
        destination.grow(1)
        destination.set_limit(0, RateLimit(10 * MBIT), 777.0, source.tokens(0, 0.25))
        assert destination.tokens(0, 777.0) == pytest.approx(3.5 * MBIT)


class TestSettings:
    def test_defaults(self) -> None:
        assert list(violations(PortShaping())) == []
        limit = RateLimit(100 * MBIT)
        assert (limit.peak, limit.burst) == (100 * MBIT, 100 * MBIT)
        limit = RateLimit(100 * MBIT, 300 * MBIT)
        assert (limit.peak, limit.burst) == (300 * MBIT, 300 * MBIT)

    @pytest.mark.parametrize(
        ("shaping", "sentence"),
        [
            (
                PortShaping(sent=RateLimit(0.5 * MBIT)),
                "sent.average: 0.5 Mbit/s is out of range; must be from 1 to 10000 Mbit/s",
            ),
            (
                PortShaping(received=RateLimit(math.nan)),
                "received.average: nan Mbit/s is out of range; must be from 1 to 10000 Mbit/s",
            ),
            (
                PortShaping(sent=RateLimit(5 * MBIT, burst_bits=10_001 * MBIT)),
                "sent.burst: 10001 Mbit is out of range; must be from 1 to 10000 Mbit",
            ),
            (
                PortShaping(sent=RateLimit(burst_bits=10 * MBIT)),
                "sent.burst: a burst needs an average; set sent.average as well, or remove the "
                "burst",
            ),
            (
                PortShaping(received=RateLimit(peak_bps=10 * MBIT)),
                "received.peak: a peak needs an average; set received.average as well, or remove "
                "the peak",
            ),
            (
                PortShaping(received=RateLimit(10 * MBIT, 9 * MBIT)),
                "received.peak: 9 Mbit/s is below the average of 10 Mbit/s; raise it to at least "
                "the average, or remove the peak",
            ),
            (
                PortShaping(sent=RateLimit(10 * MBIT), priority=1),
                "priority: 1 is not a valid priority; must be from 2 (served first) to 7 (the "
                "default)",
            ),
            (
                PortShaping(received=RateLimit(10 * MBIT), priority=3),
                "priority: a port without a limit can't have priority over others; set "
                "sent.average as well, or remove the priority",
            ),
            (
                PortShaping(weight=101),
                "weight: 101 is not a valid weight; must be from 1 to 100; the default is 50",
            ),
        ],
    )
    def test_broken_rules(self, shaping: PortShaping, sentence: str) -> None:
        assert [str(violation) for violation in violations(shaping)] == [sentence]
