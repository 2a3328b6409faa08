"""The hosts on which a replicated VM may restart from a copy, if its own host is away."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import NamedTuple

from cluster.roles.vrm.availability.pending_losses import restarts_from_copy
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait


class CopyChoice(NamedTuple):
    """The ``hosts`` to choose from, or a ``wait``. With neither, the VM needs its own host."""

    hosts: frozenset[str] = frozenset()
    wait: Wait | None = None


class CopyHosts:
    """Prefers the VM's own host, where nothing is lost, and then the newest copy."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._returned_s: dict[Host, float] = {}
        core.hooks.host_ready.follow(self._note_return)

    def _note_return(self, host: Host) -> None:
        """Note that ``host`` is back, unless it has only registered with a new run of the VRM."""
        was_away = host in self._returned_s or host.previous > 0
        self._returned_s[host] = self._core.clock.now() if was_away else -math.inf

    def choice_for(self, failover: Failover, failed_attempts: int) -> CopyChoice:
        """Return the choice for a fenced VM. Each attempt without room admits older copies."""
        vm, inventory = failover.vm, self._core.inventory
        if not restarts_from_copy(inventory, vm):
            return CopyChoice()
        own = inventory.known_host(vm.spec.local_host)
        if own is not None and own.reachable and not vm.has_lost_volume:
            return CopyChoice()
        hosts = [host for host in map(inventory.known_host, vm.disk_copies) if host and host.in_use]
        free_s = {host.name: self._free_from_s(host, failover) for host in hosts}
        ready = [name for name, at_s in free_s.items() if at_s <= self._core.clock.now()]
        if ready:
            ages_s = sorted({vm.disk_copies[name] for name in ready}, reverse=True)
            oldest_s = ages_s[: failed_attempts + 1][-1]
            return CopyChoice(frozenset(name for name in ready if vm.disk_copies[name] >= oldest_s))
        if not free_s:
            return CopyChoice()
        due_s = min(free_s.values())
        wait = Wait(vm.name, WaitCause.DETECTION, vm.spec.local_host, FIRST_SEEN, due_s=due_s)
        detail = "it has the newest data, so HA waits one lease period for it"
        return CopyChoice(wait=replace(wait, detail=detail, other_key="storage.lease"))

    def _free_from_s(self, host: Host, failover: Failover) -> float:
        """A host that has returned since the loss of the VM waits a lease for its own host."""
        returned_s = self._returned_s.get(host, -math.inf)
        if returned_s <= failover.last_seen_s or failover.vm.has_lost_volume:
            return -math.inf
        return returned_s + self._core.inventory.datacenter.lease_s
