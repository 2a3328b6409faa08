"""Failures of hosts after which nothing restarts, since HA needs the VMs of the VRM."""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping

from fusion.spec import Datacenter, Manager

#: Name of this limit beside those of resources.
MANAGEMENT = "management"

#: Reason and remedy for a cluster in which one host has all VMs of the VRM.
ONE_HOST = "management is down, so HA doesn't restart anything; vrm.vms needs a VM on another host"


def needed_vms(manager: Manager) -> tuple[str, ...]:
    """Return the VMs of which one must run for any restart; none if HA does without them."""
    return manager.vms if manager.needed_for_ha else ()


def own_vrm_rows(datacenter: Datacenter) -> dict[str, int]:
    """Return the VMs of the VRM that belong to their hosts, each with the row of that host.

    Studies count such VMs as parts of their hosts, so no placement has them.
    """
    own = (vm.spec for vm in datacenter.vms if vm.spec.belongs_to_host)
    hosts = {vm.name: vm.pinned_to for vm in own if vm.name in datacenter.manager.vms}
    rows = {host.name: row for row, host in enumerate(datacenter.hosts) if hosts and host.start}
    return {vm: rows[host] for vm, host in hosts.items() if host in rows}


def vrm_hosts(needed: Collection[str], *places: Mapping[str, int]) -> frozenset[int] | None:
    """Return the rows of the hosts of which one must survive; None if HA needs none.

    ``places`` have the rows of the ``needed`` VMs, and those of their standbys.
    """
    rows = frozenset(row_of[vm] for row_of in places for vm in needed if vm in row_of)
    return rows if needed else None


def tolerated_losses(hosts: frozenset[int] | None, among: Collection[int]) -> float:
    """Return how many of the rows ``among`` may fail while one of ``vrm_hosts`` is left."""
    return len(hosts) - 1 if hosts is not None and hosts.issubset(among) else math.inf
