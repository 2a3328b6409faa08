"""Clusters of hosts."""

from __future__ import annotations

from cluster.api.connection import Connection, only
from cluster.api.operations.down_vms import checked_clusters
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import vrm_pb2 as vrm


def cluster_row(cluster: vrm.Cluster) -> Row:
    quorum = {"watchdog_s": cluster.quorum.watchdog_s, "arbiter": cluster.quorum.arbiter}
    has = cluster.HasField
    return {
        "name": cluster.name,
        "placement": cluster.placement,
        "ha": cluster.ha,
        "drs": cluster.drs,
        "memory_overcommit": cluster.memory_overcommit,
        "cpu_baseline": cluster.cpu_baseline or None,
        "isolation_response": cluster.isolation_response,
        "isolation_delay_s": cluster.isolation_delay_s if has("isolation_delay_s") else None,
        "storage_fault": cluster.storage_fault,
        "storage_fault_delay_s": cluster.storage_fault_delay_s,
        "unprotected_vms": "keep" if cluster.keeps_unprotected_vms else "stop",
        "shutdown_policy": cluster.shutdown_policy or "stay-off",
        "quorum": quorum if has("quorum") else None,
        "restart_ratio": cluster.restart_ratio or None,
        "counts_used_memory": cluster.counts_used_memory,
        "hosts": cluster.hosts,
        "hosts_normal": cluster.hosts_normal,
        "hosts_standby": cluster.hosts_standby,
        "vms": cluster.vms,
        "vms_running": cluster.vms_running,
        "vms_unknown": cluster.vms_unknown,
        "vms_up": cluster.vms_up,
        "vms_down": cluster.vms_down,
        "cpu_capacity_mhz": cluster.cpu_capacity_mhz,
        "cpu_used_mhz": cluster.cpu_used_mhz,
        "memory_bytes": cluster.memory_bytes,
        "memory_used_bytes": cluster.memory_used_bytes,
    }


async def cluster_with_hosts(
    connection: Connection, name: str
) -> tuple[vrm.Cluster, list[vrm.Host]]:
    found = only(await checked_clusters(connection, name), "cluster", name)
    return found, await connection.hosts(cluster=name)


def cluster_details(cluster: vrm.Cluster, hosts: list[vrm.Host]) -> Row:
    """Return the row of a cluster with its settings for migrations and the names of its hosts."""
    from cluster.api.operations.migrations import settings_row  # slow to load for a status

    names = [host.spec.name for host in hosts]
    return {
        **cluster_row(cluster),
        "migration": settings_row(cluster.migration),
        "host_names": names,
    }
