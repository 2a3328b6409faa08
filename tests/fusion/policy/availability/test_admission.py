"""Admission control by slots, percentages and spare hosts, and its messages."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.policy.availability.admission import (
    AdmissionVerdict,
    ClusterLoad,
    Member,
    admit,
    judge,
    kept_free,
    shortage,
    spares,
)
from fusion.spec import (
    GIB,
    Admission,
    AdmissionKind,
    Constant,
    CpuQos,
    HostSpec,
    VmSpec,
)


def hosts_of(*sizes: tuple[float, float]) -> list[Member]:
    """Return hosts cna-01 and so on, with ``ghz`` and ``gib`` each."""
    return [
        Member(f"cna-{row:02d}", ghz * 1000.0, int(gib * GIB))
        for row, (ghz, gib) in enumerate(sizes, 1)
    ]


def vms_of(*sizes: tuple[float, float]) -> list[ClusterLoad]:
    return [ClusterLoad(ghz * 1000.0, int(gib * GIB)) for ghz, gib in sizes]


HOSTS = hosts_of((9, 9), (9, 6), (6, 6))
VMS = vms_of((2, 1), (2, 1), (1, 2), (1, 1), (1, 1))


def by_slots(tolerated_hosts: int = 1) -> Admission:
    return Admission(AdmissionKind.SLOTS, tolerated_hosts=tolerated_hosts)


def by_percentage(cpu: float, memory: float) -> Admission:
    return Admission(AdmissionKind.PERCENTAGE, cpu_percent=cpu, memory_percent=memory)


def by_spares(*names: str) -> Admission:
    return Admission(AdmissionKind.SPARE_HOSTS, spare_hosts=names)


@pytest.mark.parametrize(
    ("admission", "text"),
    [
        (Admission(), "none"),
        (by_slots(), "slots for 1 host failure"),
        (by_slots(2), "slots for 2 host failures"),
        (by_percentage(25, 12.5), "25 % of CPU and 12.5 % of memory kept free"),
        (by_spares("cna-01", "cna-02"), "spare hosts: cna-01, cna-02"),
    ],
)
def test_the_capacity_kept_free_has_a_text(admission: Admission, text: str) -> None:
    assert kept_free(admission) == text


@pytest.mark.parametrize("admission", [by_slots(), by_percentage(0, 50), by_spares("cna-02")])
def test_reservations_need_memory_that_is_there(admission: Admission) -> None:
    hosts = [Member(f"cna-{row:02d}", 9000.0, 16 * GIB, 8 * GIB) for row in (1, 2)]
    reserving, other = ClusterLoad(32.0, 4 * GIB, 4 * GIB), ClusterLoad(32.0, 4 * GIB)
    assert judge(admission, hosts, [reserving, reserving, other, other]).admitted
    assert spares(by_slots(0), hosts, [reserving, reserving, other, other]) == 1
    refused = judge(admission, hosts, [reserving, reserving, reserving, other])
    assert refused.why.endswith("(only reserved memory counts here)")
    assert spares(by_slots(0), hosts, [reserving, reserving, reserving, other]) == 0


class TestSlots:
    def test_the_worked_example(self) -> None:
        verdict = judge(by_slots(), HOSTS, VMS)
        assert verdict.slots is not None
        assert (verdict.slots.cpu_mhz, verdict.slots.memory_bytes) == (2000.0, 2 * GIB)
        assert verdict.slots.per_host == (4, 3, 3)
        assert (verdict.slots.total, verdict.slots.used) == (10, 5)
        assert verdict.tolerated_hosts == 1
        assert verdict.admitted
        assert verdict.why == (
            "tolerates 1 host failure: 5 of 10 slots in use, each 2 GHz and 2 GiB"
        )

    def test_one_vm_more_fits_and_the_next_does_not(self) -> None:
        sixth, seventh = [*VMS, VMS[0]], [*VMS, VMS[0], VMS[0]]
        assert judge(by_slots(), HOSTS, sixth).admitted
        verdict = judge(by_slots(), HOSTS, seventh)
        assert not verdict.admitted
        assert verdict.tolerated_hosts == 0
        assert verdict.why == (
            "has 6 slots of 2 GHz and 2 GiB without cna-01, but needs 7; add hosts, lower the "
            "largest VM CPU reservation and memory, or tolerate fewer failures; with mixed VM "
            "sizes, the percentage policy reserves less"
        )

    def test_one_large_vm_makes_all_slots_large(self) -> None:
        assert judge(by_slots(), HOSTS, VMS[:3]).admitted
        verdict = judge(by_slots(), HOSTS, [*VMS[:3], *vms_of((1, 5))])
        assert verdict.slots is not None
        assert verdict.slots.per_host == (1, 1, 1)
        assert not verdict.admitted

    def test_two_failures_are_more_than_the_example_tolerates(self) -> None:
        assert "3 slots of 2 GHz and 2 GiB without cna-01 and cna-02" in (
            judge(by_slots(2), HOSTS, VMS).why
        )

    def test_more_failures_than_hosts_are_refused_as_such(self) -> None:
        assert judge(by_slots(4), HOSTS, VMS).why == (
            "can't tolerate 4 host failures with 3 in service; add hosts, or tolerate fewer "
            "failures"
        )

    def test_the_names_of_many_failures_are_cut_short(self) -> None:
        verdict = judge(by_slots(4), hosts_of(*[(9, 9)] * 4), VMS)
        assert "0 slots of 2 GHz and 2 GiB without cna-01, cna-02 and 2 more" in verdict.why

    def test_overload_is_refused_even_without_tolerance(self) -> None:
        assert judge(by_slots(0), HOSTS, VMS * 2).admitted
        verdict = judge(by_slots(0), HOSTS, [*VMS * 2, VMS[0]])
        assert not verdict.admitted
        assert verdict.why.startswith("has 10 slots of 2 GHz and 2 GiB, but needs 11; ")

    def test_without_vms_all_hosts_may_fail(self) -> None:
        assert judge(by_slots(), HOSTS, []).tolerated_hosts == 3

    def test_without_hosts_nothing_is_admitted(self) -> None:
        assert not judge(by_slots(), [], VMS).admitted

    def test_tenths_are_not_lost_to_rounding(self) -> None:
        verdict = judge(by_slots(), hosts_of((0.3, 9)), vms_of((0.1, 1)))
        assert verdict.slots is not None
        assert verdict.slots.per_host == (3,)

    sizes = st.tuples(st.integers(1, 12), st.integers(1, 12))

    @given(st.lists(sizes, min_size=1, max_size=5), st.lists(sizes, max_size=8))
    def test_tolerance_holds_for_every_choice_of_failed_hosts(
        self, hosts: list[tuple[int, int]], vms: list[tuple[int, int]]
    ) -> None:
        verdict = judge(by_slots(), hosts_of(*hosts), vms_of(*vms))
        assert verdict.slots is not None

        def held(failures: int) -> bool:
            assert verdict.slots is not None
            return all(
                sum(left) >= len(vms)
                for left in combinations(verdict.slots.per_host, len(hosts) - failures)
            )

        most = max((count for count in range(len(hosts) + 1) if held(count)), default=0)
        assert verdict.tolerated_hosts == most
        assert verdict.admitted == (most >= 1)

    @given(st.lists(sizes, min_size=1, max_size=4), st.lists(sizes, min_size=1, max_size=6))
    def test_as_many_vms_as_slots_can_be_placed_one_to_each(
        self, hosts: list[tuple[int, int]], vms: list[tuple[int, int]]
    ) -> None:
        slots = judge(by_slots(), hosts_of(*hosts), vms_of(*vms)).slots
        assert slots is not None
        for (ghz, gib), count in zip(hosts, slots.per_host, strict=True):
            assert count * slots.cpu_mhz <= ghz * 1000.0
            assert count * slots.memory_bytes <= gib * GIB
            assert (count + 1) * slots.cpu_mhz > ghz * 1000.0 or (
                count + 1
            ) * slots.memory_bytes > gib * GIB


class TestPercentage:
    def test_both_shares_are_kept(self) -> None:
        # 7 of 24 GHz and 6 of 21 GiB are taken: 70.8 % and 71.4 % are free.
        verdict = judge(by_percentage(70, 71), HOSTS, VMS)
        assert verdict == AdmissionVerdict(
            True,
            "reserves 70 % of its CPU and 71 % of its memory for failovers: 70.8 % and 71.4 % are "
            "free",
            1,
        )

    @pytest.mark.parametrize(
        ("cpu", "memory", "setting"), [(71, 0, "CPU reservation"), (0, 72, "memory")]
    )
    def test_each_share_can_refuse(self, cpu: float, memory: float, setting: str) -> None:
        verdict = judge(by_percentage(cpu, memory), HOSTS, VMS)
        assert not verdict.admitted
        assert verdict.why.endswith(
            f"but only 70.8 % and 71.4 % would be free; add hosts, lower the VMs' {setting}, or "
            "lower the percentages"
        )

    def test_an_exactly_met_share_is_accepted(self) -> None:
        assert judge(by_percentage(30, 30), hosts_of((1, 1)), vms_of(*[(0.1, 0.1)] * 7)).admitted

    def test_without_hosts_only_nothing_is_admitted(self) -> None:
        assert not judge(by_percentage(0, 0), [], VMS).admitted
        assert judge(by_percentage(0, 0), [], []).admitted


class TestSpareHosts:
    def test_the_other_hosts_must_hold_all_vms(self) -> None:
        verdict = judge(by_spares("cna-01"), HOSTS, VMS)
        assert verdict == AdmissionVerdict(True, "reserves cna-01 for failovers", 1)
        verdict = judge(by_spares("cna-01", "cna-02"), HOSTS, [*VMS, VMS[2]])
        assert not verdict.admitted
        assert verdict.why == (
            "reserves cna-01 and cna-02 for failovers, and 133.3 % of the CPU and 133.3 % of the "
            "memory on its 1 other host would be taken; add hosts, lower the VMs' CPU reservation "
            "and memory, or reserve fewer spare hosts"
        )

    def test_spare_hosts_that_are_away_are_mentioned(self) -> None:
        verdict = judge(by_spares("cna-09"), HOSTS, VMS)
        assert verdict.admitted
        assert verdict.why == "reserves cna-09 for failovers, but no spare host is in service"


def test_without_admission_control_all_is_admitted() -> None:
    verdict = judge(Admission(), hosts_of((1, 1)), VMS)
    assert verdict == AdmissionVerdict(True, "doesn't reserve any failover capacity", 0)


def test_tolerance_by_sums_takes_the_largest_in_each_resource() -> None:
    hosts = hosts_of((9, 1), (1, 9), (5, 5))
    assert judge(Admission(), hosts, vms_of((6, 6))).tolerated_hosts == 1
    assert judge(Admission(), hosts, vms_of((6, 1))).tolerated_hosts == 1
    assert judge(Admission(), hosts, vms_of((7, 1))).tolerated_hosts == 0


def test_members_and_loads_of_what_was_configured() -> None:
    host = HostSpec("cna-01", "c", "r1", 1, 8, 2500, 64 * GIB)
    assert Member.of(host) == Member("cna-01", 6 * 2500.0, 61 * GIB)
    vm = VmSpec("web", "c", 2, 2500, 4 * GIB, CpuQos(2000), Constant(50))
    assert ClusterLoad.of(vm) == ClusterLoad(32.0, 4 * GIB)
    assert ClusterLoad.of(vm.with_cpu(CpuQos(2000, reservation_mhz=500))) == ClusterLoad(
        500.0, 4 * GIB
    )


def test_a_thousand_hosts_and_ten_thousand_vms_are_judged_as_a_few_are() -> None:
    rng = np.random.default_rng(1)
    hosts = hosts_of(*rng.integers(40, 80, (1_000, 2)).tolist())
    vms = vms_of(*rng.integers(1, 5, (10_000, 2)).tolist())
    verdict = judge(by_slots(), hosts, vms)
    assert verdict.slots is not None
    per_host = sorted(verdict.slots.per_host)
    spare = np.cumsum(per_host[::-1])
    assert verdict.tolerated_hosts == int((verdict.slots.total - spare >= 10_000).sum()) > 0


SIZES = st.tuples(st.integers(1, 12), st.integers(1, 12))


@given(
    admission=st.sampled_from(
        [Admission(), by_slots(), by_slots(2), by_percentage(25, 40), by_spares("cna-01")]
    ),
    hosts=st.lists(SIZES, min_size=1, max_size=5),
    vms=st.lists(SIZES, max_size=6),
)
def test_as_many_hosts_as_are_to_spare_can_go_whichever_they_are(
    admission: Admission, hosts: list[tuple[int, int]], vms: list[tuple[int, int]]
) -> None:
    members, loads = hosts_of(*hosts), vms_of(*vms)
    count = spares(admission, members, loads)
    kept = [member for member in members if member.name in admission.spare_hosts]
    others = [member for member in members if member not in kept]
    assert 0 <= count <= max(len(others) - 1, 0)
    for left in combinations(others, len(others) - count) if count else ():
        assert judge(admission, [*kept, *left], loads).admitted
    if admission.kind is AdmissionKind.SLOTS and count < len(others) - 1:
        fewer = combinations(others, len(others) - count - 1)
        assert not all(judge(admission, left, loads).admitted for left in fewer)


def test_new_vms_are_admitted_in_their_order_until_one_lacks_room() -> None:
    new = vms_of(*[(3, 2)] * 7)
    found = [shortage(by_slots(), HOSTS, new[:count]) for count in range(1, 8)]
    admitted = sum(not each for each in found)
    assert 0 < admitted < 7, "some have room, and some do not"
    assert admit(new, by_slots(), HOSTS, []) == (admitted, found[admitted])
    assert admit(new[:admitted], by_slots(), HOSTS, []) == (admitted, "")
    assert admit(new, by_slots(), HOSTS, new[:1])[0] == admitted - 1


def test_no_new_vms_are_admitted_whatever_the_shortage() -> None:
    assert admit([], by_slots(9), HOSTS, VMS) == (0, "")


@pytest.mark.parametrize("need", ["cpu_mhz", "memory_bytes", "reserved_bytes"])
def test_a_vm_needs_more_if_any_of_its_needs_grows(need: str) -> None:
    load = ClusterLoad(5, 5, 5)
    assert [replace(load, **{need: new}).exceeds(load) for new in (4, 5, 6)] == [False, False, True]


def test_overcommitted_memory_has_to_fit_even_if_the_reserved_does() -> None:
    hosts = [Member(name, 9000.0, 8 * GIB, 4 * GIB) for name in "abc"]
    vms = [ClusterLoad(32.0, 4 * GIB, GIB)] * 4
    assert judge(by_slots(), hosts, vms).slots.memory_bytes == 4 * GIB
    assert spares(by_slots(), hosts, vms) == 0
    refused = judge(by_slots(2), hosts, [replace(vm, reserved_bytes=3 * GIB) for vm in vms])
    assert (refused.admitted, refused.tolerated_hosts) == (False, 1)


def test_reserved_memory_counts_once_without_overcommitment() -> None:
    assert judge(by_slots(), HOSTS, [ClusterLoad(32.0, GIB, GIB)]).admitted


@pytest.mark.parametrize(
    ("cpu", "memory", "count"), [(0, 0, 3), (50, 0, 2), (51, 0, 1), (0, 50, 2), (0, 51, 1)]
)
def test_hosts_that_stay_on_keep_both_percentages_free(cpu: int, memory: int, count: int) -> None:
    assert spares(by_percentage(cpu, memory), hosts_of(*[(8, 8)] * 4), vms_of((8, 8))) == count


@pytest.mark.parametrize(("vm", "admitted"), [((8, 8), True), ((9, 8), False), ((8, 9), False)])
def test_cpu_and_memory_have_to_fit_beside_spare_hosts(vm: tuple[int, int], admitted: bool) -> None:
    assert judge(by_spares("cna-02"), hosts_of((8, 8), (8, 8)), vms_of(vm)).admitted == admitted


def test_three_spare_hosts_are_named_and_all_may_fail_without_vms() -> None:
    verdict = judge(by_spares("a", "b", "c"), HOSTS, [])
    assert "a, b and c" in verdict.why
    assert verdict.tolerated_hosts == 3
