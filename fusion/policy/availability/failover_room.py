"""Forecast of the restarts after a failure, by the function with which HA decides them.

Sums of capacity would miss sizes and rules, and a better packing than that of HA would promise room
that no failover finds.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

import numpy as np

from fusion.hosts.states import HostState
from fusion.policy.availability.ample_room import RestartNeeds, doubtful_rows
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.policy.availability.restarts import Turn, Waiting, next_turns
from fusion.policy.availability.scarce_room import fit_anyhow, with_expected_load
from fusion.policy.placement import FilterAndWeigh, PlacementPolicy
from fusion.policy.snapshot import HOST_STATES, HostsSnapshot, companions
from fusion.spec import ClusterSpec, VmSpec

_FAULTY = HOST_STATES.index(HostState.FAULTY)


def needs_room(vm: VmSpec, cluster: ClusterSpec) -> bool:
    """Return whether ``vm`` is restarted on another host if it loses its own."""
    return ha_restarts(vm, cluster) and not vm.only_host


def needs_of(vms: Sequence[Waiting]) -> RestartNeeds:
    """Return what the VMs of one host need for their restarts."""
    return RestartNeeds.of([vm.request for vm in vms])


def without_hosts(hosts: HostsSnapshot, lost: Sequence[int]) -> HostsSnapshot:
    """Return ``hosts`` after the failure of the rows ``lost``; commitments are shared."""
    state = hosts.state.copy()
    state[list(lost)] = _FAULTY
    return replace(hosts, state=state)


def all_turns(
    waiting: Sequence[Waiting], hosts: HostsSnapshot, cluster: ClusterSpec, policy: PlacementPolicy
) -> list[Turn]:
    """Return the turns of all ``waiting`` VMs of a cluster, none of which ``hosts`` count."""
    hosts = hosts.working_copy()
    now_s = 0.0
    boots: list[tuple[float, int]] = []  # the end and the host's row of each that is under way
    found: list[Turn] = []
    while waiting:
        hosts = with_expected_load(hosts, hosts.cpu_expected_mhz)
        if hosts.tenancy is not None:
            together = companions((vm.request for vm in waiting), hosts.tenancy.rules)
            hosts = replace(hosts, companions=together)
        booting = np.bincount([row for _, row in boots], minlength=len(hosts.names))
        turns = next_turns(
            waiting,
            hosts,
            booting,
            policy=policy,
            restarts_per_host=cluster.restarts_per_host,
            now_s=now_s,
        )
        for turn in turns:
            if turn.host is not None:
                row = hosts.names.index(turn.host)
                hosts.commit(row, turn.waiting.request)
                boots.append((now_s + turn.waiting.boot_s, row))
        found += turns
        decided = {turn.waiting.vm_number for turn in turns}
        waiting = [vm for vm in waiting if vm.vm_number not in decided]
        now_s = min((ends_s for ends_s, _ in boots), default=now_s)
        boots = [(ends_s, row) for ends_s, row in boots if ends_s > now_s]
    return found


class FailoverRoom:
    """Trials of failures in a cluster, whose ``hosts`` count the ``vms`` at their rows.

    Memory that only ``restart_ratio`` allows is no reserve, so the trials overfill a host only if
    they ``may_overfill``.
    """

    def __init__(
        self,
        hosts: HostsSnapshot,
        vms: Mapping[int, Sequence[Waiting]],
        cluster: ClusterSpec,
        policy: PlacementPolicy,
        *,
        may_overfill: bool = False,
    ) -> None:
        self._hosts = hosts if may_overfill else replace(hosts, restart_memory_bytes=None)
        self._vms = vms
        self._cluster = cluster
        self._policy = policy

    def survives_any_failure(self, needs: Mapping[int, RestartNeeds] | None = None) -> bool:
        """Return whether any one host may fail. VMs of hosts out of use need room in any case.

        A caller that asks repeatedly can keep the ``needs`` of the VMs of each row.
        """
        in_use = self._hosts.in_use
        leaving = [row for row in self._vms if not in_use[row]]
        doubtful: Iterable[int] = self._vms
        takes_any_host = isinstance(self._policy, FilterAndWeigh)
        if takes_any_host and not any(self._vms[row] for row in leaving):
            needs = needs or {row: needs_of(vms) for row, vms in self._vms.items()}
            doubtful = doubtful_rows(needs, self._hosts)
        return all(self.survives(sorted({row, *leaving})) for row in doubtful)

    def survives(self, lost: Sequence[int]) -> bool:
        """Return whether HA finds a host for each VM of the ``lost`` rows."""
        waiting = [vm for row in lost for vm in self._vms.get(row, ())]
        if not waiting:
            return True
        hosts = without_hosts(self._hosts, lost)
        takes_any_host = isinstance(self._policy, FilterAndWeigh)
        if takes_any_host and fit_anyhow([vm.request for vm in waiting], hosts):
            return True
        return all(turn.host is not None for turn in self.turns_after(lost))

    def turns_after(self, lost: Sequence[int]) -> list[Turn]:
        """Return what HA decides for the VMs of the ``lost`` rows."""
        hosts = without_hosts(self._hosts, lost).working_copy()
        waiting = [vm for row in lost for vm in self._vms.get(row, ())]
        for row in lost:
            for vm in self._vms.get(row, ()):
                hosts.commit(row, vm.request, times=-1)
        return all_turns(waiting, hosts, self._cluster, self._policy)


def restarts_all_after_any_failure(
    hosts: HostsSnapshot,
    vms: Mapping[int, Sequence[Waiting]],
    waiting: Sequence[Waiting],
    cluster: ClusterSpec,
    policy: PlacementPolicy,
) -> bool:
    """Return whether HA finds hosts for the VMs that need one now, and then for those of any host.

    ``hosts`` count the ``vms`` at their rows, and not those that are ``waiting`` for a restart.
    """
    hosts = hosts.working_copy()
    in_use = hosts.in_use
    placed = {row: list(own) for row, own in vms.items() if in_use[row]}
    without_host = list(waiting)
    for row in (row for row in vms if not in_use[row]):
        for vm in vms[row]:
            hosts.commit(row, vm.request, times=-1)
            without_host.append(vm)
    for turn in all_turns(without_host, hosts, cluster, policy):
        if turn.host is None:
            return False
        row = hosts.names.index(turn.host)
        hosts.commit(row, turn.waiting.request)
        placed.setdefault(row, []).append(turn.waiting)
    return FailoverRoom(hosts, placed, cluster, policy, may_overfill=True).survives_any_failure()
