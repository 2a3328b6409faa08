"""Placement does not count the memory of VMs that are starting."""

from contextlib import AbstractContextManager
from dataclasses import replace
from typing import Any

from cluster.roles.vrm.placement.placer import Placer
from fusion.vms.states import VmState
from tests.simulated.bugs.replacing import replaced

SEEDS = 10
FIRST = 3


def _forgetful(true: Any) -> Any:
    def snapshot(placing: Placer, *told: Any) -> Any:
        hosts = true(placing, *told)
        committed = hosts.memory_committed_bytes.copy()
        for vm in placing.core.inventory.vms.values():
            if vm.state is VmState.STARTING and vm.host is not None:
                committed[vm.host.row] -= vm.spec.memory_bytes
        return replace(hosts, memory_committed_bytes=committed)

    return snapshot


def planted() -> AbstractContextManager[None]:
    return replaced(Placer, "snapshot", _forgetful)
