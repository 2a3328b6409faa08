"""Replicated VMs that real HA could send to a host without a copy.

The model restarts a VM only where its disks have a copy. The HA manager of Proxmox VE knows nothing
of storage, and prefers the node with the fewest guests, so it needs a rule to do the same.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from fusion.base.names import format_names
from fusion.policy.launch import empty_hosts
from fusion.policy.planned_copies import PlannedCopies
from fusion.spec import Datacenter
from fusion.units import format_count

_MOST_NAMED = 5


def hosts_without_copy(site: Datacenter) -> dict[str, list[str]]:
    """Return such VMs, each with the hosts that lack its copy and that no "must" rule excludes."""
    requests = PlannedCopies(site).restart_requests
    if not requests:
        return {}
    hosts, _ = empty_hosts(site)
    found = {}
    for vm, request in requests.items():
        assert request.allowed is not None
        lacking = hosts.of_cluster(request.cluster) & ~request.allowed
        if hosts.tenancy is not None:
            lacking &= ~hosts.tenancy.forbidden(request.rules)
        if names := [hosts.names[row] for row in np.flatnonzero(lacking)]:
            found[vm] = names
    return found


def explain_missing_rule(without_copy: Mapping[str, Sequence[str]]) -> str:
    """Return a sentence with the VMs of ``hosts_without_copy`` and the fix; empty without any."""
    if not without_copy:
        return ""
    vms = f"{format_count(len(without_copy), 'VM')} ({format_names([*without_copy], _MOST_NAMED)})"
    hosts = sorted({host for own in without_copy.values() for host in own})
    return (
        f"HA may try to restart {vms} on a node without a copy "
        f"({format_names(hosts, _MOST_NAMED)}); add replication jobs for these nodes, or a strict "
        "node affinity rule. If you already have one, add it as a vms-to-hosts rule"
    )
