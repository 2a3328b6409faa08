"""Settings, silence and overhead of fault-tolerant pairs."""

from __future__ import annotations

import math

import pytest

from fusion.availability.fault_tolerance.overhead import CopySpeed, overhead, slowdown
from fusion.availability.fault_tolerance.silence import Silence
from fusion.hosts.memory.profiles import PROFILES
from fusion.migration.wire import Path
from fusion.settings.fault_tolerance import PairSettings, pair_violations
from fusion.settings.guest_memory import GuestMemory, WriteSet
from fusion.settings.migration import Compression
from fusion.spec import GIB, Constant, CpuQos, VmSpec
from tests.fusion.fleet.test_fleet import HOST, fleet_of


@pytest.mark.parametrize(
    ("interval_s", "timeout_s", "speed", "field"),
    [
        (0.05, 0.5, 1.0, None),
        (0.025, 0.5, 1.0, None),
        (0.001, 0.5, 1.0, "interval"),
        (20.0, 50.0, 1.0, "interval"),
        (math.nan, 0.5, 1.0, "interval"),
        (0.5, 0.9, 1.0, "timeout"),
        (0.5, 1.0, 1.0, None),
        (0.05, 0.5, 10.0, "interval"),
        (0.05, 0.5, 0.0, None),
        (0.2, 1.0, 10.0, "timeout"),
        (0.2, 2.5, 10.0, None),
    ],
)
def test_limits_of_settings(
    interval_s: float, timeout_s: float, speed: float, field: str | None
) -> None:
    found = next(pair_violations(PairSettings(interval_s, timeout_s), speed), None)
    assert (found.field if found else None) == (field and f"fault_tolerance.{field}")


def test_silence_counts_from_the_last_message() -> None:
    silence = Silence(timeout_s=0.5, check_s=0.1, now_s=0.0)
    silence.hear(0.2)
    assert not any(silence.check(0.1 * k) for k in range(1, 7))
    assert silence.check(0.71)


def test_time_for_which_a_host_slept_is_no_silence() -> None:
    silence = Silence(timeout_s=0.5, check_s=0.1, now_s=0.0)
    assert not silence.check(0.1)
    assert not silence.check(60.0)
    assert not silence.check(60.2)
    assert silence.check(60.4)


#: Kernel build in Remus over 1 Gbit/s: a pause of 10 ms, and about a sixth of each interval to copy
#: its pages (measured: 31, 52, 80 and 103 % at 10, 20, 30 and 40 checkpoints a second).
REMUS = CopySpeed(pause_s=0.0105, bytes_s=300e6)
BUILD = GuestMemory("build", write_sets=(WriteSet(GIB, 52e6),))


def test_a_kernel_build_is_slowed_down_as_in_remus() -> None:
    path = Path(1e9)
    found = [
        overhead(BUILD, 2 * GIB, 1 / rate, pace=1, path=path, round_trip_s=0, speed=REMUS).slowdown
        for rate in (10, 20, 30, 40)
    ]
    assert found == sorted(found)
    assert found[-1] == pytest.approx(1.0, abs=0.15)


def test_the_guest_itself_is_slowed_down_as_in_remus() -> None:
    """The work that a fleet lets a kernel build do, at rising numbers of checkpoints."""
    build = VmSpec("build", "main", 1, 2000.0, 2 * GIB, CpuQos(1000), Constant(100.0), boot_s=0.0)
    work, path = [], Path(1e9)
    for rate in (0, 10, 20, 30, 40):
        fleet = fleet_of(HOST)
        fleet.start("cna-01", 1, build, seed=1)
        if rate:
            interval_s = 1 / rate
            found = overhead(
                BUILD, 2 * GIB, interval_s, pace=1, path=path, round_trip_s=0, speed=REMUS
            )
            fleet.slow_down("cna-01", 1, found.pause_s / found.interval_s)
        fleet.advance(60.0)
        work.append(float(fleet.view().vms.cpu_used_mhz_s[0]))
    assert work == sorted(work, reverse=True)
    assert work[0] / work[-1] - 1 == pytest.approx(1.0, abs=0.15)


def test_intervals_grow_if_checkpoints_cannot_be_sent_in_time() -> None:
    memory = PROFILES["memory-hog"].of(4 * GIB)
    fast, slow = (
        overhead(
            memory,
            4 * GIB,
            0.05,
            pace=1.0,
            path=Path(rate),
            round_trip_s=0.0002,
            compression=Compression.NONE,
        )
        for rate in (1e12, 1e9)
    )
    assert fast.interval_s == pytest.approx(0.05, abs=0.02)
    assert slow.interval_s > 4 * fast.interval_s
    assert slow.wire_bytes_s <= 1e9


def test_output_waits_for_half_an_interval_and_the_transfer() -> None:
    idle = overhead(GuestMemory(), GIB, 0.05, pace=0.0, path=Path(1e9), round_trip_s=0.001)
    assert idle.interval_s == 0.05
    assert idle.latency_s == pytest.approx(0.025 + idle.pause_s + 0.00026 + 0.001, abs=1e-4)
    assert slowdown(0.05, 0.05) == math.inf
