"""Initial hosts: VMs start there where possible, and otherwise where the policy puts them."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.hosts.states import HostState
from fusion.policy.launch import place_initially
from fusion.policy.placement import POLICIES, HostsSnapshot, PlacementRequest, place_all
from fusion.policy.rules import Tenancy
from fusion.policy.snapshot import companions
from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.spec import GIB, Placement
from tests.fusion.policy.test_placement import snapshot

BALANCE = POLICIES[Placement.BALANCE]


def request(name: str, gib: int = 4) -> PlacementRequest:
    return PlacementRequest(name, "production", 1, gib * GIB, 1000.0, 500.0)


def test_vms_start_on_their_initial_hosts_and_others_are_spread_around_them() -> None:
    vms = [request(f"vm-{n}") for n in range(6)]
    wanted = ["", "cna-1", "", "cna-1", "cna-1", ""]
    hosts = [each.host for each in place_initially(vms, wanted, snapshot(), BALANCE)]
    assert hosts == ["cna-2", "cna-1", "cna-3", "cna-1", "cna-1", "cna-2"]


def test_without_initial_hosts_the_policy_decides() -> None:
    vms = [request(f"vm-{n}") for n in range(9)]
    expected = place_all(vms, snapshot(), BALANCE)
    assert place_initially(vms, [""] * 9, snapshot(), BALANCE) == expected


DISCONNECTED = [HostState.DISCONNECTED, HostState.NORMAL, HostState.NORMAL]


@pytest.mark.parametrize(
    ("vm", "hosts", "why"),
    [
        (request("v"), snapshot(states=DISCONNECTED), "cna-1 is disconnected"),
        (
            request("v"),
            snapshot(free_gib=[3, 16, 16]),
            "cna-1 has 3 GiB of memory left, but the VM needs 4 GiB; this is based on configured "
            "memory (memory_overcommit)",
        ),
        (
            replace(request("v"), vcpus=5),
            replace(snapshot(cores=8), cores=snapshot().cores * [1, 2, 2]),
            "cna-1 has 4 CPUs, but the VM has 5 vCPUs",
        ),
        (
            request("v"),
            snapshot(reserved_mhz=[9_900.0, 0.0, 0.0]),
            "cna-1 has 100 MHz unreserved, but the VM reserves 500 MHz",
        ),
        (
            request("v"),
            replace(snapshot(), kept_back=snapshot().cores * [1, 0, 0] > 0),
            "cna-1 is held in reserve",
        ),
    ],
)
def test_a_vm_that_starts_elsewhere_has_the_reason(
    vm: PlacementRequest, hosts: HostsSnapshot, why: str
) -> None:
    (decision,) = place_initially([vm], ["cna-1"], hosts, BALANCE)
    assert (decision.host, decision.why) == ("cna-2", why)


def test_a_vm_without_any_host_has_the_reason_of_the_policy() -> None:
    hosts = snapshot(free_gib=[1, 2, 3])
    (decision,) = place_initially([request("v")], ["cna-1"], hosts, BALANCE)
    assert decision.host is None
    assert "3 lack memory" in decision.why


PAIR = Rule("pair", RuleKind.TOGETHER, ("db-*",))


def ruled(
    free_gib: list[int], *vms: PlacementRequest, rule: Rule = PAIR
) -> tuple[list[PlacementRequest], HostsSnapshot]:
    """Return ``vms``, of which those named ``db-*`` have the rule, and hosts that expect them."""
    requests = [replace(vm, rules=(0,)) if vm.vm.startswith("db-") else vm for vm in vms]
    hosts = snapshot(free_gib=free_gib)
    tenancy = Tenancy.of([rule], hosts.names)
    return requests, replace(hosts, tenancy=tenancy, companions=companions(requests, [rule]))


WEB = [request(f"web-{n}") for n in range(4)]
DB = [request(f"db-{n}") for n in range(2)]


@pytest.mark.parametrize(
    ("free_gib", "vms", "initial", "expected"),
    [
        ([8, 8, 8], [DB[0], *WEB, DB[1]], [""] * 6, 1),  # others do not come in between
        ([8, 8, 8], [*WEB, *DB], ["cna-1", "cna-2", "cna-3", "cna-1", "", ""], 1),
        ([8, 8, 8], [*WEB, *DB], ["", "", "", "", "cna-2", "cna-2"], 1),
        ([4, 8, 12], [*DB, *WEB], ["cna-1", "cna-1", "", "", "", ""], 1),
        ([4, 8, 12], [*DB, *WEB], ["cna-1", "cna-2", "", "", "", ""], 1),
        ([4, 4, 4], DB, ["cna-1", "cna-1"], 0),  # one starts at least
    ],
)
@pytest.mark.parametrize("placement", Placement)
def test_vms_that_share_a_host_are_placed_as_one(
    placement: Placement,
    free_gib: list[int],
    vms: list[PlacementRequest],
    initial: list[str],
    expected: int,
) -> None:
    requests, hosts = ruled(free_gib, *vms)
    found = place_initially(requests, initial, hosts, POLICIES[placement])
    chosen = [each.host for vm, each in zip(vms, found, strict=True) if vm.vm.startswith("db-")]
    if not expected:
        assert sorted(host is None for host in chosen) == [False, True]
        return
    assert len({*chosen}) == 1
    assert all(each.host for each in found)


def test_vms_of_a_unit_that_start_elsewhere_have_the_reason() -> None:
    requests, hosts = ruled([4, 8, 12], *DB)
    found = place_initially(requests, ["cna-1", ""], hosts, BALANCE)
    assert found[0].why == "cna-1 doesn't have room for all the VMs that must run with it"
    assert found[1].why == ""


def test_room_is_kept_for_vms_of_a_unit_that_come_later() -> None:
    requests, hosts = ruled([8, 8, 8], *DB, *WEB)
    first, last, *others = requests
    at = place_initially([first, *others], ["cna-1", "cna-1", "", "", ""], hosts, BALANCE)
    assert [each.host for each in at].count("cna-1") == 1
    hosts.commit(0, first)  # a later batch, with the last one still to come
    later = replace(hosts, companions={0: [last]})
    found = place_initially(others, ["cna-1", "", "", ""], later, BALANCE)
    assert "cna-1" not in {each.host for each in found}
    five = place_initially([*others, request("more")], [""] * 5, later, BALANCE)
    assert [each.host for each in five].count("cna-1") == 1  # better than on no host


def test_vms_that_should_share_a_host_keep_their_initial_ones() -> None:
    soft = replace(PAIR, strength=Strength.SHOULD)
    requests, hosts = ruled([8, 8, 8], *DB, rule=soft)
    found = place_initially(requests, ["cna-1", "cna-2"], hosts, BALANCE)
    assert [each.host for each in found] == ["cna-1", "cna-2"]
