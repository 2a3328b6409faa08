"""Admission control that counts reservations and an overhead, as vSphere does."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.policy.availability.admission import (
    OVERHEAD_BYTES,
    ClusterLoad,
    Member,
    by_memory,
    judge,
    kept_free,
    missing_reserve,
    spares,
)
from fusion.spec import GIB, Admission, AdmissionKind, CpuQos, VmSpec
from tests.support.migration.migration_facts import a_vm

HOSTS = [Member("a", 20_000.0, 16 * GIB), Member("b", 20_000.0, 16 * GIB)]
SLOTS = Admission(AdmissionKind.SLOTS, counts_reservations=True)
HALF = replace(SLOTS, kind=AdmissionKind.PERCENTAGE, cpu_percent=50.0, memory_percent=50.0)
SPARE = replace(SLOTS, kind=AdmissionKind.SPARE_HOSTS, spare_hosts=("b",))

#: Each leaves VMs the capacity of one host.
each_policy = pytest.mark.parametrize("admission", [SLOTS, HALF, SPARE], ids=lambda it: it.kind)


def spec_of(reserved_bytes: int) -> VmSpec:
    return replace(a_vm(gib=12).spec, memory_reservation_bytes=reserved_bytes)


def loads(count: int, reserved_bytes: int = 0) -> list[ClusterLoad]:
    return [ClusterLoad.of(spec_of(reserved_bytes))] * count


@each_policy
def test_memory_without_a_reservation_counts_only_by_the_other_rule(admission: Admission) -> None:
    assert judge(admission, HOSTS, loads(2)).admitted
    assert not judge(by_memory(admission), HOSTS, loads(2)).admitted


@each_policy
def test_each_vm_counts_with_its_stated_reservation_and_the_overhead(admission: Admission) -> None:
    most_bytes = 4 * GIB - OVERHEAD_BYTES  # less than the 70 % that hosts keep
    assert judge(admission, HOSTS, loads(4, most_bytes)).admitted
    assert not judge(admission, HOSTS, loads(4, most_bytes + 1024)).admitted


@each_policy
def test_the_overhead_alone_limits_the_number_of_vms(admission: Admission) -> None:
    most = 16 * GIB // OVERHEAD_BYTES
    assert judge(admission, HOSTS, loads(most)).admitted
    refusal = judge(admission, HOSTS, loads(most + 1))
    assert not refusal.admitted
    assert "add hosts, stop VMs, or" in refusal.why


@each_policy
def test_overcommitment_makes_no_room_for_reservations(admission: Admission) -> None:
    hosts = [replace(host, memory_bytes=64 * GIB, reservable_bytes=16 * GIB) for host in HOSTS]
    assert judge(admission, hosts, loads(1, 12 * GIB)).admitted
    assert not judge(admission, hosts, loads(2, 12 * GIB)).admitted


@each_policy
def test_a_refusal_names_the_setting_that_counts(admission: Admission) -> None:
    of_memory = judge(admission, HOSTS, loads(2, 12 * GIB)).why
    assert "memory reservation" in of_memory
    assert "CPU reservation" not in of_memory
    assert of_memory.endswith("(each VM counts as its reservation plus 128 MiB of overhead)")
    assert "reservation" not in judge(by_memory(admission), HOSTS, loads(2)).why

    reserves_cpu = ClusterLoad.of(replace(spec_of(0), cpu=CpuQos(1000, reservation_mhz=11_000.0)))
    of_cpu = judge(admission, HOSTS, [reserves_cpu] * 2).why
    assert "CPU reservation" in of_cpu
    assert "memory reservation" not in of_cpu


@pytest.mark.parametrize("admission", [SLOTS, HALF], ids=lambda it: it.kind)
@pytest.mark.parametrize(("vms", "unneeded"), [(1, 1), (2, 0)])
def test_hosts_are_spare_only_by_memory(admission: Admission, vms: int, unneeded: int) -> None:
    hosts = [*HOSTS, replace(HOSTS[0], name="c")]
    assert spares(admission, hosts, loads(vms)) == unneeded


def test_without_its_spare_host_a_cluster_needs_memory_for_a_failure() -> None:
    admission = replace(SPARE, spare_hosts=("away",))
    assert not missing_reserve(admission, HOSTS, loads(1))
    assert missing_reserve(admission, HOSTS, loads(2))


def test_the_description_names_the_rule() -> None:
    assert kept_free(SPARE) == "spare hosts: b (counting reservations)"
    assert kept_free(Admission(counts_reservations=True)) == "none"
