"""Longest time until a datacenter settles."""

from __future__ import annotations

from collections.abc import Iterable
from operator import add

from cluster.rpc.rolling import duration_s as turn_s
from cluster.rpc.v1.rolling_pb2 import Roll
from fusion.base.packet_loss import KEEPALIVE_S
from fusion.migration.contention import duration_s
from fusion.migration.endpoints import Endpoint
from fusion.migration.forecast import Guest
from fusion.policy.availability.restarts import LONGEST_BACK_OFF_S
from fusion.policy.site_groups import silence_bound_s, start_bound_s
from fusion.spec import Datacenter, RestartPriority
from fusion.storage.load_boots import longest_boots_s
from fusion.storage.local_volumes import local_bytes

#: Heartbeats until everything has settled. An attempt at a request that began during the fault ends
#: (3), the next one succeeds (1), the host registers (1) and reports (1), states hidden by the end
#: of a request are reported again (1), and settings in doubt are sent (1).
SETTLING_INTERVALS = 8

#: Waves of migrations of a whole host: the last migrations may have to wait for an evacuation, and
#: for the migrations back.
MIGRATION_WAVES = 2

#: Waves of VMs that boot in sequence on the host that takes those of a lost one.
BOOT_WAVES = 2


def settling_s(datacenter: Datacenter) -> float:
    """Return the longest time until everything has settled after the last fault and operation.

    Connections that broke silently end after the keepalive time, and hosts have to boot. Then
    agents and VRM need some heartbeats, and a VM may have to shut down and boot. With arrays, a
    host may be declared dead as late as that. Its VMs are then fenced for a lease and more (an
    array that restarted grants a full one), wait for the longest back-off, and boot in waves. VMs
    that have to migrate do so before that, all those of a host over one link.
    """
    vms = [planned.spec for planned in datacenter.vms]
    boot_s = longest_boots_s(datacenter.arrays, vms)
    boots_s = max(map(add, boot_s, (vm.shutdown_s for vm in vms)), default=0.0)
    hosts_s = max((host.boot_s for host in datacenter.hosts), default=0.0)
    settling_s = KEEPALIVE_S + SETTLING_INTERVALS * datacenter.heartbeat_interval_s + boots_s
    settling_s += hosts_s + _cold_start_s(datacenter, boots_s)
    if any(cluster.quorum for cluster in datacenter.clusters):
        settling_s += hosts_s  # of those that reset while the last hosts of a majority booted
    if datacenter.manager.vms:
        settling_s += datacenter.manager.takeover_s + boots_s
    if not datacenter.arrays:
        return settling_s
    failover_s = 2 * datacenter.lease_s + datacenter.renewal_s + LONGEST_BACK_OFF_S
    settling_s += max((pool.stall_s for pool in datacenter.pools.values()), default=0.0)
    settling_s += max(array.takeover_s for array in datacenter.arrays)
    settling_s += boots_s * any(pool.controllers for pool in datacenter.pools.values())
    settling_s += _sites_s(datacenter, boots_s)
    return settling_s + failover_s + BOOT_WAVES * boots_s + MIGRATION_WAVES * _emptied_s(datacenter)


def rolling_s(datacenter: Datacenter, rolls: Iterable[Roll], calm_since_s: float) -> float:
    """Return the time after ``calm_since_s`` for which ``rolls`` may have gone on giving orders.

    The turn of each host may exceed its forecast by the time to settle.
    """
    longest_s = 0.0
    for roll in rolls:
        turns, ended_s = roll.plan.turns, roll.task.ended_s
        allowed_s = sum(map(turn_s, turns)) + len(turns) * settling_s(datacenter)
        lasted_s = allowed_s if ended_s < 0 else min(allowed_s, ended_s - calm_since_s)
        longest_s = max(longest_s, lasted_s)
    return longest_s


def _cold_start_s(datacenter: Datacenter, boot_s: float) -> float:
    """Return the time that boots of arrays, delays of autostarts and steps of restarts add."""
    arrays_s = max((array.boot_s for array in datacenter.arrays), default=0.0)
    delay_s = max((vm.spec.autostart_delay_s for vm in datacenter.vms), default=0.0)
    gap_s = max(cluster.autostart_gap_s for cluster in datacenter.clusters)
    delay_s += gap_s * sum(vm.spec.autostart for vm in datacenter.vms)
    has_steps = any(cluster.restart_in_steps for cluster in datacenter.clusters)
    steps_s = (len(RestartPriority) - 1) * BOOT_WAVES * boot_s if has_steps else 0.0
    return arrays_s + delay_s + steps_s


def _sites_s(datacenter: Datacenter, boot_s: float) -> float:
    """Return the time for a group to go to the other site, whose steps each take ``boot_s``."""
    steps = max((len(group.order) + 1 for group in datacenter.site_groups), default=0)
    heartbeat_s = datacenter.heartbeat_interval_s
    if not steps:
        return 0.0
    return silence_bound_s(heartbeat_s) + start_bound_s([boot_s] * steps, heartbeat_s)


def _emptied_s(datacenter: Datacenter) -> float:
    """Return the time to migrate all VMs of a host whose guests write at full speed.

    VMs are taken to be spread evenly, and each to take as long as the longest.
    """
    longest_s = 0.0
    for cluster in datacenter.clusters:
        hosts = [host for host in datacenter.hosts if host.cluster == cluster.name]
        vms = [planned.spec for planned in datacenter.vms if planned.spec.cluster == cluster.name]
        if not hosts or not vms:
            continue
        vms.sort(key=lambda vm: vm.memory.used_bytes(vm.memory_bytes))
        largest = {(vm.memory.profile, vm.container): vm for vm in vms}
        ends = [Endpoint.of(host, has_switch=datacenter.network is not None) for host in hosts]
        slowest = Endpoint(
            "slowest",
            bytes_s=min(end.bytes_s for end in ends),
            cores=min(end.cores for end in ends),
            byte_s=max(end.byte_s for end in ends),
        )
        each_s = max(
            duration_s(Guest.of(vm, 1.0), cluster.migration, slowest, slowest)
            for vm in largest.values()
        )
        bytes_s = min(slowest.bytes_s, cluster.migration.stream_bytes_s)
        each_s += max(map(local_bytes, vms)) / bytes_s
        longest_s = max(longest_s, each_s * -(-len(vms) // len(hosts)))
    return longest_s
