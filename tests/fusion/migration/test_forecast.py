"""Forecasts of migrations, compared with their components and with published measurements."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.memory.profiles import PROFILES
from fusion.hosts.memory.ram import GuestRam, PageBatch
from fusion.migration.forecast import Sent, rest
from fusion.migration.goodput import WIRE_EFFICIENCY, goodput_bytes_s
from fusion.migration.packing import packed
from fusion.migration.page_cost import cost_of
from fusion.migration.precopy import LastRound, Precopy, RoundFacts, SendRound
from fusion.migration.wire import DEVICE_STATE_BYTES, Cost, Path
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content, GuestMemory, Mix, WriteSet
from fusion.settings.migration import (
    HANDOVER_S,
    AdaptiveRate,
    Compression,
    MigrationSettings,
    NoConvergence,
)
from tests.support.migration.lone_migration import forecast

MIB = 1 << 20
GIB = 1 << 30
GIGABIT_BPS = 1e9
PLAIN = MigrationSettings(
    compression=Compression.NONE, no_convergence=NoConvergence.STOP_AND_COPY, sent_share=1e9
)
QUIET = GuestMemory("quiet", 0.5, Mix())
BUSY = GuestMemory("busy", 0.25, Mix(), (WriteSet(32 * MIB, 40 * MIB), WriteSet(GIB, 20 * MIB)))
HOG = GuestMemory("hog", 0.0, Mix(), (WriteSet(GIB, 10 * GIB),))

settings = st.builds(
    MigrationSettings,
    compression=st.sampled_from(Compression),
    compression_threads=st.integers(1, 8),
    downtime_s=st.floats(0.01, 2.0),
    rounds=st.integers(1, 30),
    sent_share=st.floats(0.5, 5.0),
    no_convergence=st.sampled_from(NoConvergence),
    skip_hot=st.booleans(),
    rate=st.none() | st.just(AdaptiveRate(100e6, 50e6, 500e6)),
)
memories = st.builds(
    GuestMemory,
    zero_share=st.floats(0.0, 1.0),
    write_sets=st.lists(
        st.builds(WriteSet, st.integers(PAGE_BYTES, GIB), st.floats(0.0, 2.0 * GIB)), max_size=3
    ).map(tuple),
)


def test_the_cost_of_pages_is_headers_and_what_is_left_of_them() -> None:
    pages = np.array([1000, 100, 200, 300, 400])
    taken = PageBatch(np.arange(5), np.ones(5, dtype=np.int64), pages, np.arange(5, dtype=np.int8))
    plain = cost_of(taken, Compression.NONE)
    assert plain == Cost(2000 * PAGE_BYTES, 1000 * (8 + PAGE_BYTES) + 1000 * 9, 0.0, 1000)
    for compression in (Compression.LZ4, Compression.ZSTD):
        cost = cost_of(taken, compression)
        figures = packed(
            np.where(np.arange(5) == CONTENTS.index(Content.ZERO), 0, pages), compression
        )
        assert cost.wire_bytes == 1000 * 8 + figures.wire_payload_bytes + 1000 * 9
        assert cost.packing_s == figures.cpu_s > 0
        assert cost.wire_bytes < plain.wire_bytes


def test_a_cost_of_pieces_is_that_of_the_whole() -> None:
    whole = GuestRam(BUSY, 2 * GIB).take_all()
    pieces = sum((cost_of(one, Compression.ZSTD) for one in whole.split(1234)), Cost())
    cost = cost_of(whole, Compression.ZSTD)
    assert pieces.raw_bytes == cost.raw_bytes == 2 * GIB
    assert pieces.wire_bytes == pytest.approx(cost.wire_bytes, rel=1e-5)
    assert pieces.packing_s == pytest.approx(cost.packing_s)


def test_the_slower_of_packing_and_sending_decides() -> None:
    cost = Cost(raw_bytes=1000, wire_bytes=500, packing_s=8.0)
    assert Path(100.0, threads=2).seconds(cost) == 5.0
    assert Path(100.0, threads=1).seconds(cost) == 8.0
    assert Path(100.0, threads=8).seconds(cost, rate_bytes_s=50.0) == 10.0


def test_a_guest_that_writes_nothing_takes_one_round_and_a_last_one() -> None:
    expected = forecast(QUIET, 2 * GIB, PLAIN, GIGABIT_BPS, 1.0)
    pages = 2 * GIB // PAGE_BYTES // 2
    wire_bytes = pages * (PAGE_BYTES + 8 + 9)
    rate_bytes_s = GIGABIT_BPS / 8 * WIRE_EFFICIENCY
    downtime_s = DEVICE_STATE_BYTES / rate_bytes_s + HANDOVER_S
    assert expected.duration_s == pytest.approx(wire_bytes / rate_bytes_s + downtime_s)
    assert expected.downtime_s == pytest.approx(downtime_s)
    assert expected.wire_bytes == wire_bytes + DEVICE_STATE_BYTES
    assert (expected.raw_bytes, expected.rounds, expected.converges) == (2 * GIB, 2, True)


def test_a_guest_that_writes_faster_than_is_sent_does_not_converge() -> None:
    paused = forecast(HOG, 2 * GIB, PLAIN, GIGABIT_BPS, 1.0)
    assert (paused.rounds, paused.converges) == (31, False)
    assert paused.downtime_s > GIB / goodput_bytes_s(GIGABIT_BPS)
    limited = forecast(HOG, 2 * GIB, replace(PLAIN, sent_share=2.0), GIGABIT_BPS, 1.0)
    assert (limited.rounds, limited.converges) == (4, False)
    given_up = replace(PLAIN, no_convergence=NoConvergence.GIVE_UP)
    assert forecast(HOG, 2 * GIB, given_up, GIGABIT_BPS, 1.0).downtime_s == 0.0


def test_auto_converge_slows_a_guest_down_until_it_converges() -> None:
    memory = GuestMemory("fast", 0.0, Mix(), (WriteSet(GIB, 200 * MIB),))
    auto = replace(PLAIN, no_convergence=NoConvergence.AUTO_CONVERGE)
    assert not forecast(memory, 2 * GIB, PLAIN, GIGABIT_BPS, 1.0).converges
    assert forecast(memory, 2 * GIB, auto, GIGABIT_BPS, 1.0).converges


def test_a_slower_guest_is_migrated_sooner() -> None:
    fast = forecast(BUSY, 2 * GIB, PLAIN, GIGABIT_BPS, 1.0)
    slow = forecast(BUSY, 2 * GIB, PLAIN, GIGABIT_BPS, 0.1)
    assert slow.duration_s < fast.duration_s
    assert slow.wire_bytes < fast.wire_bytes


def test_pages_that_are_written_again_need_not_be_sent_twice() -> None:
    hot = GuestMemory("hot", 0.0, Mix(), (WriteSet(20 * MIB, 60 * MIB),))
    plain = forecast(hot, GIB, PLAIN, GIGABIT_BPS, 1.0)
    skipping = forecast(hot, GIB, replace(PLAIN, skip_hot=True), GIGABIT_BPS, 1.0)
    assert skipping.wire_bytes < plain.wire_bytes - 15 * MIB


def test_compression_loses_on_a_fast_link_with_one_thread() -> None:
    quick_bps = 100e9
    packing = replace(PLAIN, compression=Compression.ZSTD, compression_threads=1)
    plain = forecast(QUIET, 2 * GIB, PLAIN, quick_bps, 1.0)
    slowed = forecast(QUIET, 2 * GIB, packing, quick_bps, 1.0)
    assert slowed.wire_bytes < plain.wire_bytes
    assert slowed.duration_s > 2 * plain.duration_s
    threads = replace(packing, compression_threads=4)
    assert forecast(QUIET, 2 * GIB, threads, quick_bps, 1.0).duration_s < slowed.duration_s


@given(memories, st.integers(1, 1 << 18), settings, st.floats(1e6, 1e12), st.floats(0.0, 1.0))
def test_it_ends_and_everything_is_sent(
    memory: GuestMemory, pages: int, chosen: MigrationSettings, bandwidth_bps: float, pace: float
) -> None:
    expected = forecast(memory, pages * PAGE_BYTES, chosen, bandwidth_bps, pace)
    # The guest can be slowed down ten times beyond the limit.
    assert 1 <= expected.rounds <= chosen.rounds + 11
    assert 0.0 < expected.duration_s < float("inf")
    if expected.downtime_s:
        assert expected.raw_bytes >= pages * PAGE_BYTES
        assert HANDOVER_S < expected.downtime_s <= expected.duration_s
    else:
        assert chosen.no_convergence is NoConvergence.GIVE_UP
        assert not expected.converges


@given(memories, st.integers(1, 1 << 18), st.floats(1e7, 1e11), st.floats(1.0, 100.0))
def test_more_bandwidth_never_takes_longer(
    memory: GuestMemory, pages: int, bandwidth_bps: float, factor: float
) -> None:
    slow = forecast(memory, pages * PAGE_BYTES, PLAIN, bandwidth_bps, 1.0)
    fast = forecast(memory, pages * PAGE_BYTES, PLAIN, bandwidth_bps * factor, 1.0)
    assert fast.duration_s <= slow.duration_s * (1 + 1e-9)
    assert fast.rounds <= slow.rounds
    assert fast.wire_bytes <= slow.wire_bytes
    assert slow.converges <= fast.converges


class TestRest:
    """Forecasts during a migration."""

    path = Path(goodput_bytes_s(GIGABIT_BPS), PLAIN.compression_threads)

    def test_at_the_start_the_rest_is_the_whole_migration(self) -> None:
        ram, precopy = GuestRam(BUSY, 2 * GIB), Precopy(PLAIN, 2 * GIB)
        step, due = precopy.first_step(), ram.take_all()
        left = rest(ram, precopy, PLAIN, self.path, 1.0, step=step, due=due, sent=Sent())
        assert left == forecast(BUSY, 2 * GIB, PLAIN, GIGABIT_BPS, 1.0)

    @pytest.mark.parametrize(
        "chosen",
        [
            PLAIN,
            replace(PLAIN, skip_hot=True),
            replace(PLAIN, sent_share=1.3),
            replace(PLAIN, rate=AdaptiveRate(200e6, 100e6, 900e6), downtime_s=0.01, rounds=10),
        ],
        ids=["plain", "hot pages skipped", "sent limit", "adaptive rate"],
    )
    def test_past_and_forecast_add_up_to_the_whole(self, chosen: MigrationSettings) -> None:
        whole = forecast(BUSY, 2 * GIB, chosen, GIGABIT_BPS, 1.0)
        ram, precopy = GuestRam(BUSY, 2 * GIB), Precopy(chosen, 2 * GIB)
        step, behind_s, behind_bytes, looked = precopy.first_step(), 0.0, 0, 0
        due = ram.take_all()
        while isinstance(step, SendRound):
            sent = Sent()
            for piece in due.split(due.total_pages // 10 + 1):
                left = rest(ram, precopy, chosen, self.path, 1.0, step=step, due=due, sent=sent)
                assert behind_s + sent.duration_s + left.duration_s == pytest.approx(
                    whole.duration_s, rel=0.01
                )
                assert behind_bytes + sent.cost.wire_bytes + left.wire_bytes == pytest.approx(
                    whole.wire_bytes, rel=0.01
                )
                looked += 1
                cost = cost_of(
                    ram.without_hot(piece) if chosen.skip_hot else piece, Compression.NONE
                )
                piece_s = self.path.seconds(cost, step.rate_bytes_s)
                ram.write(piece_s, 1.0)
                sent = Sent(sent.duration_s + piece_s, sent.cost + cost)
                due = due.after(piece.total_pages)
            behind_s += sent.duration_s
            behind_bytes += sent.cost.wire_bytes
            left_s = self.path.seconds(cost_of(ram.left(), Compression.NONE))
            step = precopy.next_step(
                RoundFacts(
                    sent.duration_s, sent.cost.raw_bytes, ram.dirty_pages * PAGE_BYTES, left_s
                )
            )
            due = ram.take()
        assert looked > 20
        left = rest(ram, precopy, chosen, self.path, 1.0, step=step, due=due, sent=Sent())
        assert behind_s + left.duration_s == pytest.approx(whole.duration_s, rel=0.01)

    def test_a_forecast_changes_neither_memory_nor_rounds(self) -> None:
        ram, precopy = GuestRam(BUSY, 2 * GIB), Precopy(PLAIN, 2 * GIB)
        due = ram.take_all()
        ram.write(1.0, 1.0)
        digest = ram.digest()
        for _ in range(2):
            rest(
                ram, precopy, PLAIN, self.path, 1.0, step=SendRound(), due=due.after(9), sent=Sent()
            )
        assert ram.digest() == digest
        assert isinstance(precopy.next_step(RoundFacts(9.0, 2 * GIB, GIB, 9.0)), SendRound)

    def test_in_the_last_round_only_its_pages_are_left(self) -> None:
        ram, precopy = GuestRam(BUSY, 2 * GIB), Precopy(PLAIN, 2 * GIB)
        ram.take_all()
        ram.write(0.2, 1.0)
        due = ram.take()
        left = rest(ram, precopy, PLAIN, self.path, 1.0, step=LastRound(), due=due, sent=Sent())
        cost = cost_of(due, Compression.NONE)
        assert left.rounds == 1
        assert left.wire_bytes == cost.wire_bytes + DEVICE_STATE_BYTES
        assert left.duration_s == left.downtime_s


class TestPublished:
    """Published measurements, with profiles that state their parameters."""

    def test_qemu_idle(self) -> None:
        """QEMU, docs/multi-thread-compression.txt: 4 GiB, 3333 ms, 363,536 KiB, 100 ms downtime.

        346 MiB of it were not zero, since each of those pages takes 8 bytes more, and a zero page
        9. Writes of 1 MB a second to 8 MiB are nominal.
        """
        memory = GuestMemory(
            "qemu-idle", 1 - 346 * MIB / (4 * GIB), Mix(), (WriteSet(8 * MIB, 1e6),)
        )
        expected = forecast(memory, 4 * GIB, PLAIN, GIGABIT_BPS, 1.0)
        assert expected.duration_s == pytest.approx(3.333, rel=0.10)
        assert expected.wire_bytes == pytest.approx(363_536 * 1024, rel=0.05)
        assert expected.downtime_s == pytest.approx(0.100, abs=0.05)

    def test_qemu_loaded(self) -> None:
        """The same guest with a program that writes random numbers: 37,369 ms, 4,274,143 KiB, 337
        ms downtime.

        About 400 MiB are written at 30 MiB a second, and 10 % of the memory is zero.
        """
        memory = GuestMemory("qemu-loaded", 0.1, Mix(), (WriteSet(400 * MIB, 30 * MIB),))
        expected = forecast(memory, 4 * GIB, PLAIN, GIGABIT_BPS, 1.0)
        assert expected.duration_s == pytest.approx(37.369, rel=0.10)
        assert expected.wire_bytes == pytest.approx(4_274_143 * 1024, rel=0.05)
        assert expected.downtime_s == pytest.approx(0.337, abs=0.05)
        assert expected.converges

    def test_clark_specweb(self) -> None:
        """Clark et al., NSDI 2005, figure 8: SPECweb99 in 800 MB, from 100 Mbit/s in steps of 50 up
        to 500.

        960 MB were sent in 71 s, 676.8 MB of them in the first round, with 210 ms downtime. The
        write sets are fitted to those rounds: a hot one, a warm one, and one that is hardly
        written. The last round starts at the ceiling or once 256 KB are left, as in the paper.
        """
        sets = (WriteSet(20_000_000, 80e6), WriteSet(140_000_000, 6e6), WriteSet(60_000_000, 1e6))
        chosen = replace(
            PLAIN,
            rate=AdaptiveRate(floor_bps=100e6, step_bps=50e6, ceiling_bps=500e6),
            skip_hot=True,
            downtime_s=256e3 / goodput_bytes_s(GIGABIT_BPS),
        )
        memory = GuestMemory("clark-specweb", 0.0, Mix(), sets)
        expected = forecast(memory, 800_000_000, chosen, GIGABIT_BPS, 1.0)
        assert expected.duration_s == pytest.approx(71.0, rel=0.10)
        assert expected.wire_bytes == pytest.approx(960e6, rel=0.05)
        assert expected.downtime_s == pytest.approx(0.210, abs=0.05)
        assert not expected.converges  # the ceiling ended it

    @pytest.mark.parametrize("compression", [Compression.LZ4, Compression.ZSTD])
    @pytest.mark.parametrize("memory_bytes", [GIB, 4 * GIB])
    def test_compression_doubles_efficiency(
        self, compression: Compression, memory_bytes: int
    ) -> None:
        """White paper 3.6.1: holds for the mix of packaged profiles, on 1 Gbit/s."""

        def totals(chosen: Compression) -> tuple[float, int]:
            every = [
                forecast(
                    profile.of(memory_bytes),
                    memory_bytes,
                    MigrationSettings(chosen),
                    GIGABIT_BPS,
                    1.0,
                )
                for profile in PROFILES.values()
            ]
            return sum(one.duration_s for one in every), sum(one.wire_bytes for one in every)

        plain_s, plain_bytes = totals(Compression.NONE)
        packed_s, packed_bytes = totals(compression)
        assert packed_s <= 0.5 * plain_s
        assert packed_bytes <= 0.5 * plain_bytes
