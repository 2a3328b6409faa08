"""Limits of memory snapshots, with all edges of the white paper's table."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.errors import Refused
from fusion.policy.memory_snapshots import changed_hardware, check_size, should_be_idle
from fusion.spec import GIB, NO_DOM0, Dom0, Vnic, VolumeSpec
from tests.support.worlds.vrm_world import vm

DEFAULT, LARGE = Dom0(2, 3 * GIB), Dom0(6, 3 * GIB)


def sized(memory_bytes: int, cards: int):
    return replace(vm("web"), memory_bytes=memory_bytes, vnics=(Vnic("lan"),) * cards)


@pytest.mark.parametrize(
    ("memory_bytes", "cards", "needed"),
    [
        (1 * GIB, 0, DEFAULT),
        (1 * GIB, 4, DEFAULT),
        (1 * GIB, 5, DEFAULT),
        (1 * GIB, 12, DEFAULT),
        (1 * GIB + 1, 4, DEFAULT),
        (1 * GIB + 1, 5, LARGE),
        (1 * GIB + 1, 12, LARGE),
        (64 * GIB, 0, DEFAULT),
        (64 * GIB, 4, DEFAULT),
        (64 * GIB, 5, LARGE),
        (64 * GIB, 10, LARGE),
        (64 * GIB, 11, LARGE),
        (64 * GIB, 12, LARGE),
    ],
)
def test_the_size_decides_which_dom0_is_needed(memory_bytes: int, cards: int, needed: Dom0) -> None:
    spec = sized(memory_bytes, cards)
    check_size(spec, needed)
    check_size(spec, LARGE)
    check_size(spec, NO_DOM0)
    check_size(spec, Dom0(vcpus=0, memory_bytes=GIB))
    too_small = [replace(needed, vcpus=needed.vcpus - 1), replace(needed, memory_bytes=3 * GIB - 1)]
    for dom0 in too_small:
        with pytest.raises(Refused, match=f"needs {needed.vcpus} vCPUs and 3 GiB, but has"):
            check_size(spec, dom0)


@pytest.mark.parametrize(
    ("memory_bytes", "cards"), [(64 * GIB + 1, 0), (1 * GIB, 13), (64 * GIB, 13)]
)
def test_no_dom0_is_enough_beyond_the_table(memory_bytes: int, cards: int) -> None:
    for dom0 in (DEFAULT, LARGE, Dom0(64, 64 * GIB), NO_DOM0):
        with pytest.raises(Refused, match="up to 64 GiB and 12 NICs, regardless"):
            check_size(sized(memory_bytes, cards), dom0)


def test_a_guest_goes_on_only_with_the_hardware_that_it_knows() -> None:
    then = replace(vm("web"), volumes=(VolumeSpec("ds-1", "san-1", 40 * GIB),))
    larger = replace(then.volumes[0], size_bytes=80 * GIB)
    assert changed_hardware(replace(then, name="other", volumes=(larger,)), then) == []
    again = replace(then.volumes[0], attachment=7)
    now = replace(then, vcpus=then.vcpus + 1, memory_bytes=9 * GIB, volumes=(again,))
    assert changed_hardware(now, then) == ["vcpus", "memory_bytes", "volumes"]


def test_busy_vms_with_many_cards_are_reported() -> None:
    assert should_be_idle(sized(64 * GIB, 11))
    assert should_be_idle(sized(1 * GIB + 1, 12))
    assert not should_be_idle(sized(64 * GIB, 10))
    assert not should_be_idle(sized(1 * GIB, 12))
