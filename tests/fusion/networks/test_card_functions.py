"""Placement of VMs with SR-IOV cards on hosts whose cards have a limited number of functions."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from fusion.networks.card_functions import PER_CARD
from fusion.policy.launch import empty
from fusion.policy.migration_checks import check_destination
from fusion.policy.migration_facts import HostFacts, VmFacts
from fusion.policy.placement import POLICIES, PlacementRequest, place_all
from fusion.settings.vnics import VnicKind
from fusion.spec import ClusterSpec, Nic, Placement, VmSpec, Vnic
from fusion.vms.states import VmState
from tests.support.worlds.vrm_world import host, vm

HOSTS = [
    replace(host(name), memory_bytes=1 << 50, nics=(Nic("eth0", 10e9),), sockets=64)
    for name in ("cna-01", "cna-02")
]


def direct(name: str, cards: int = 1) -> VmSpec:
    return replace(vm(name), vnics=(Vnic("", VnicKind.SR_IOV),) * cards)


def test_no_more_vms_than_functions() -> None:
    for placement in Placement:
        requests = [PlacementRequest.of(direct(f"vm-{k}")) for k in range(2 * PER_CARD + 1)]
        requests.append(PlacementRequest.of(vm("other")))
        hosts = empty(HOSTS, np.zeros(2, np.bool_))
        decisions = place_all(requests, hosts, POLICIES[placement])
        placed = [decision.host for decision in decisions]
        assert [placed.count(each.name) for each in HOSTS] in (
            [PER_CARD + 1, PER_CARD],
            [PER_CARD, PER_CARD + 1],
        )
        assert placed[-2] is None
        assert "2 lack free SR-IOV functions (at most 0, 1 needed)" in decisions[-2].why


def test_a_migration_needs_free_functions() -> None:
    facts = VmFacts(1, direct("vm", 2), VmState.RUNNING)
    there = HostFacts(HOSTS[1], functions_used=PER_CARD - 1)
    checks = check_destination(facts, HOSTS[0], there, ClusterSpec("production"))
    assert [check.reason for check in checks if check.reason] == [
        "cna-02's NICs have 1 free SR-IOV functions, but VM vm needs 2; choose another host"
    ]
