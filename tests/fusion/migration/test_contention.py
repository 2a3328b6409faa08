"""Migrations that share hosts take the time of the resource that they exhaust."""

import math
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.memory.profiles import PROFILES
from fusion.migration.contention import Transfer, duration_s, endings
from fusion.migration.endpoints import Endpoint
from fusion.migration.forecast import Guest
from fusion.migration.goodput import goodput_bytes_s
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.migration import HANDOVER_S, AdaptiveRate, Compression, MigrationSettings
from fusion.spec import GIB, NO_DOM0, HostSpec, Nic
from tests.support.migration.lone_migration import forecast

PLAIN, PACKED = MigrationSettings(Compression.NONE), MigrationSettings()
A, B, C = (Endpoint(name, GIB, 64) for name in "abc")
FAST, FAST_TOO = (Endpoint(name, math.inf, 4) for name in "de")


def transfer(gib=100, settings=PLAIN, ends=(A, B), zero=0.0):
    return Transfer(Guest(GuestMemory(zero_share=zero), gib * GIB, 1.0), settings, *ends)


def ends_s(transfers, under_way=0):
    return [each.after_s for each in sorted(endings(transfers, under_way))]


@pytest.mark.parametrize(
    ("transfers", "expected_s"),
    [
        ([], []),
        ([transfer()], [100]),
        ([transfer(300), transfer()], [400, 200]),
        ([transfer(), transfer(ends=(A, C))], [200, 200]),
        ([transfer(), transfer(ends=(C, B))], [200, 200]),
        ([transfer(), transfer(ends=(B, A))], [100, 100]),
        ([transfer(settings=replace(PLAIN, per_host=2))] * 3, [200, 200, 300]),
        ([transfer(settings=replace(PLAIN, per_host=3))] * 3, [300, 300, 300]),
        ([transfer(settings=replace(PLAIN, per_cluster=1))] * 2, [100, 200]),
        ([transfer(settings=replace(PLAIN, per_host=1, overhead_s=9))] * 2, [109, 218]),
        ([transfer(settings=replace(PLAIN, stream_bps=2 * GIB)), transfer(150)], [400, 200]),
        ([transfer(), transfer()._replace(left_bytes=50 * GIB)], [150, 100]),
        ([transfer(1000, zero=0.99)] * 2, [99, 99]),
        ([transfer(ends=(FAST, FAST_TOO))] * 2, [HANDOVER_S] * 2),
    ],
)
def test_ends(transfers, expected_s):
    assert ends_s(transfers) == pytest.approx(expected_s, rel=0.01)


def test_migrations_under_way_need_no_slot():
    one = transfer(settings=replace(PLAIN, per_host=1))
    assert ends_s([one, one], under_way=2) == pytest.approx([200, 200], rel=0.01)


@pytest.mark.parametrize(("count", "threads"), [(1, 2), (2, 2), (3, 4 / 3), (8, 0.5)])
def test_threads_share_the_cores_of_the_source(count, threads):
    one = transfer(settings=PACKED, ends=(FAST, FAST_TOO))
    expected_s = pytest.approx(one.once.packing_s / threads + HANDOVER_S)
    assert ends_s([one] * count)[-1] == expected_s
    assert duration_s(*one[:4], users=(count, 1)) == expected_s


@pytest.mark.parametrize(
    ("transfers", "expected"),
    [
        ([transfer()], "link"),
        ([transfer(settings=replace(PLAIN, stream_bps=9 * GIB))], "link"),
        ([transfer(settings=replace(PLAIN, stream_bps=7 * GIB))], "stream"),
        ([transfer(settings=replace(PLAIN, rate=AdaptiveRate(1e9, 1e9, 2e9)))], "rate"),
        ([transfer(settings=PACKED, ends=(FAST, FAST_TOO))], "threads"),
        ([transfer(settings=PACKED, ends=(FAST, FAST_TOO))] * 3, "processors"),
        ([transfer(zero=0.9)], "link"),
        ([transfer(zero=0.92)], "zero-pages"),
    ],
)
def test_bottlenecks(transfers, expected):
    assert next(endings(transfers)).bottleneck == expected


@given(st.lists(st.integers(1, 50), min_size=1, max_size=10), st.integers(1, 9))
def test_a_link_is_used_until_all_is_sent(sizes, slots):
    transfers = [transfer(size, replace(PLAIN, per_host=slots)) for size in sizes]
    sending_s = sum(each.once.wire_bytes for each in transfers) / GIB
    assert sending_s < max(ends_s(transfers)) < sending_s + len(sizes) * 1.01 * HANDOVER_S


@pytest.mark.parametrize("profile", PROFILES)
def test_equal_migrations_are_like_one_on_its_part_of_the_link(profile):
    guest = Guest(PROFILES[profile].of(4 * GIB), 4 * GIB, 1.0)
    ends = [Endpoint(name, goodput_bytes_s(4e9), 64) for name in "ab"]
    found = next(endings([Transfer(guest, PACKED, *ends)] * 4)).forecast
    alone = forecast(guest.memory, guest.memory_bytes, PACKED, 1e9, 1.0)
    assert found.duration_s == pytest.approx(alone.duration_s)
    assert (found.rounds, found.throttle_share) == (alone.rounds, alone.throttle_share)


@pytest.mark.parametrize(
    ("changes", "has_switch", "bps", "cores"),
    [
        ({}, False, 10e9, 6),
        ({}, True, 10e9, 2),
        ({"dom0": NO_DOM0}, True, 10e9, 7.5),
        ({"nics": (Nic("eth0", 1e9),)}, True, 10e9, 2),
        ({"nics": (Nic("eth0", 1e9, ("migration",)),)}, True, 1e9, 2),
    ],
)
def test_link_and_cores_of_a_host(changes, has_switch, bps, cores):
    host = replace(HostSpec("h", "c", "r", 1, 10, 2000.0, 64 * GIB), **changes)
    found = Endpoint.of(host, has_switch=has_switch)
    assert (found.bytes_s, found.cores) == (goodput_bytes_s(bps), cores)
