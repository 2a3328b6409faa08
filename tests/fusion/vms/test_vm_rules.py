"""Rules for specifications of VMs, and the table of changeable fields."""

from __future__ import annotations

import math
from dataclasses import fields, replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import InvalidInput, Refused
from fusion.settings.guest_memory import GuestMemory
from fusion.spec import GIB, Bursts, Constant, CpuQos, Sine, Step, Trace, VmSpec, VolumeSpec
from fusion.vms.rules import (
    CHANGEABLE,
    Changeable,
    changed_fields,
    check_changeable,
    check_snapshot_name,
    fit_violations,
    violations,
    volume_violations,
)
from fusion.vms.states import VmState

VM = VmSpec("web", "default", 2, 1000.0, 4 * GIB, CpuQos(1000), Constant(10))

AMOUNTS = st.one_of(st.floats(), st.integers(-5, 5_000).map(float))


@pytest.mark.parametrize(
    ("change", "places"),
    [
        ({}, []),
        ({"vcpus": 0}, ["vcpus"]),
        ({"vcpu_mhz": math.nan, "boot_s": -1.0}, ["vcpu_mhz", "boot"]),
        ({"cpu": CpuQos(0, -1.0, math.nan)}, ["cpu.shares", "cpu.limit", "cpu.reservation"]),
        ({"cpu": CpuQos(1, 400.0, 500.0)}, ["cpu.reservation"]),
        ({"cpu": CpuQos(1, reservation_mhz=2001.0)}, ["cpu.reservation"]),
        ({"workload": Step(((0, 1), (9, 2), (9, 3), (3, 4)))}, ["levels[2].at", "levels[3].at"]),
        ({"workload": Step(((math.nan, 1),))}, ["levels[0].at"]),
        ({"workload": Bursts(50, 20, 10, 10)}, ["workload.peak"]),
        ({"workload": Sine(50, 101, 0)}, ["workload", "workload.period"]),
        ({"workload": Trace(bytes([7, 101]), 0.0)}, ["workload", "workload.interval"]),
        ({"memory": GuestMemory(zero_share=2.0)}, ["memory_profile"]),
    ],
)
def test_each_broken_rule_names_its_field(change: dict[str, Any], places: list[str]) -> None:
    found = [violation.field for violation in violations(replace(VM, **change))]
    assert len(found) == len(places)
    assert all(field.endswith(place) for field, place in zip(found, places, strict=True))


@given(shares=st.integers(-3, 10), limit_mhz=AMOUNTS, reservation_mhz=AMOUNTS)
def test_cpu_settings_pass_exactly_where_they_can_be_kept(
    shares: int, limit_mhz: float, reservation_mhz: float
) -> None:
    possible = shares >= 1 and 0 <= reservation_mhz <= min(limit_mhz, VM.cpu_mhz) and limit_mhz > 0
    cpu = CpuQos(shares, limit_mhz, reservation_mhz)
    broken = violations(VM.with_cpu(cpu))
    assert (not broken) == possible
    assert all(violation.problem and violation.remedy for violation in broken)


def test_a_difference_that_rounding_hides_is_shown() -> None:
    (violation,) = violations(VM.with_cpu(CpuQos(1, reservation_mhz=2001.0)))
    assert violation.sentence.startswith("2001 MHz is more than the VM can use")
    assert violation.sentence.endswith("must be at most 2 GHz")


def test_sizes_are_compared_with_every_host() -> None:
    hosts = [(4.0, 8.0 * GIB, 8000.0), (16.0, 4.0 * GIB, 8000.0)]

    def found(needs: tuple[float, float, float]) -> list[str]:
        return [each.field for each in fit_violations(needs, hosts, "default", None)]

    assert found((4, 8 * GIB, 8000)) == []
    assert found((17, 9 * GIB, 0)) == ["vcpus", "memory"]
    assert found((16, 8 * GIB, 0)) == [""]
    (empty,) = fit_violations((1, 1, 0), [], "default", None)
    assert empty.field == "cluster"


def test_every_field_is_changeable_or_refused_by_name() -> None:
    for field in fields(VmSpec):
        when = CHANGEABLE.get(field.name)
        for state in VmState:
            if when is None:
                with pytest.raises(InvalidInput, match=f"^{field.name}: "):
                    check_changeable("web", [field.name], state)
            elif when is Changeable.STOPPED and state is not VmState.STOPPED:
                with pytest.raises(Refused, match=f"^{field.name}: "):
                    check_changeable("web", [field.name], state)
            else:
                check_changeable("web", [field.name], state)
    assert set(CHANGEABLE) <= {field.name for field in fields(VmSpec)}


def test_changed_fields_are_those_that_differ() -> None:
    assert changed_fields(VM, VM) == []
    assert changed_fields(VM, replace(VM, vcpus=3, ha=False)) == ["vcpus", "ha"]


@pytest.mark.parametrize(
    ("size_bytes", "thin", "broken"),
    [(GIB, False, 0), (GIB + 1, True, 0), (GIB + 1, False, 1), (0, True, 1), (-1, False, 1)],
)
def test_a_thick_volume_fits_on_its_datastore(size_bytes: int, thin: bool, broken: int) -> None:
    volume = VolumeSpec("ds-1", "san-1", size_bytes, thin)
    found = list(volume_violations(volume, GIB))
    assert [violation.field for violation in found] == ["size"] * broken


@pytest.mark.parametrize(
    ("labels", "problem"),
    [
        ((("description", "x" * 1024),), ""),
        ((("description", "x" * 1025),), "too long"),
        ((("", "x"),), "no name"),
        ((("a", "1"), ("a", "2")), "twice"),
        (tuple((str(number), "") for number in range(65)), "too many"),
    ],
)
def test_labels_are_few_and_short(labels: tuple[tuple[str, str], ...], problem: str) -> None:
    found = [str(violation) for violation in violations(replace(VM, labels=labels))]
    assert problem in " ".join(found)
    assert bool(found) == bool(problem)


def test_names_of_snapshots_are_printable_and_short() -> None:
    for name in ("before the update", "é", "x" * 100):
        check_snapshot_name(name)
    for name in ("", " x", "a\nb", "x" * 101):
        with pytest.raises(InvalidInput, match="name must be 1 to 100 characters long"):
            check_snapshot_name(name)
