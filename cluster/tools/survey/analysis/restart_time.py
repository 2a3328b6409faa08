"""Longest time that restarts take after a failure in a datacenter."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from fusion.policy.availability.failover_times import (
    failover_bound,
    ha_delay_s,
    isolation_delay_s,
    reset_s,
    stall_s,
    storage_delay_s,
)
from fusion.settings.guest_faults import HANG_DETECTED_S
from fusion.spec import Datacenter
from fusion.storage.load_boots import boot_delay_s, longest_boot_s

#: Allowance for calls that are late because parties are down.
MARGIN_S = 5.0


def longest_restart_s(datacenter: Datacenter, placement: Mapping[str, str]) -> float:
    """Return a time within which all VMs run again that failures of two parts stop, wherever hosts
    have room: that of the racks with most VMs, of the fullest host after its repair, or of a guest
    that hangs.
    """
    specs = {planned.spec.name: planned.spec for planned in datacenter.vms}
    alone_s = max((longest_boot_s(datacenter.arrays, [vm]) for vm in specs.values()), default=0.0)
    longest_s = HANG_DETECTED_S + alone_s + datacenter.tick_s
    # A busy array prolongs the boots once in all, in however many turns the VMs start.
    busy_s = boot_delay_s(datacenter.arrays, [specs[vm] for vm in placement if vm in specs])
    for cluster in datacenter.clusters:
        hosts = {host.name: host.rack for host in datacenter.hosts if host.cluster == cluster.name}
        several = len(set(hosts.values())) > 1
        parts = {host: rack if several else host for host, rack in hosts.items()}
        sizes = Counter(parts.values())
        vms = Counter(parts[host] for host in placement.values() if host in parts)
        boots_s = max(
            (specs[vm].limited_boot_s for vm, host in placement.items() if host in parts), default=0
        )
        worst = vms.most_common(2)
        restarts = [
            (sum(size for _, size in lost), len(hosts) - sum(sizes[part] for part, _ in lost))
            for lost in (worst[:1], worst)
        ]
        on_hosts = Counter(host for host in placement.values() if host in parts)
        restarts.append((max(on_hosts.values(), default=0), 1))
        for lost, left in restarts:
            if lost and left:
                bound = failover_bound(
                    datacenter,
                    vms=lost,
                    hosts=left,
                    restarts_per_host=cluster.restarts_per_host,
                    boot_s=boots_s,
                )
                longest_s = max(longest_s, bound.total_s + busy_s)
    # A restart waits either for a host to boot, or for the end of a delay.
    returns_s = max((host.boot_s for host in datacenter.hosts), default=0.0)
    waits_s = max(returns_s, isolation_delay_s(datacenter), storage_delay_s(datacenter))
    # Pools stall once more for hosts that are reset, and when their quorum returns.
    restarted_s = longest_s + waits_s + ha_delay_s(datacenter)
    takeover_s = max((array.takeover_s for array in datacenter.arrays), default=0.0)
    return max(restarted_s, reset_s(datacenter)) + takeover_s + stall_s(datacenter) + MARGIN_S
