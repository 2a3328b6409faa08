"""Clusters in the JSON of FusionCompute."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from cluster.frontends.identities import Urns
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.units import MIB


def cluster_view(urns: Urns, cluster: vrm_pb2.Cluster) -> dict[str, Any]:
    return {
        **urns.both("clusters", cluster.name),
        "name": cluster.name,
        "description": "",
        "tag": "",
        "parentObjUrn": urns.site,
        "parentObjName": "",
        "isEnableHa": cluster.ha,
        "isEnableDrs": cluster.drs,
        "isMemOvercommit": cluster.memory_overcommit,
        "isEnableImc": bool(cluster.cpu_baseline),
        "imcSetting": cluster.cpu_baseline,
        "enableGuestNuma": False,
        "enableHostNumaDRS": False,
        "enableIOTailor": False,
        "hostNum": cluster.hosts,
        "cpuResource": cpu_resource(cluster),
        "memResource": memory_resource(cluster),
        "params": {},
    }


def cpu_resource(holder: vrm_pb2.Cluster | vrm_pb2.Host) -> dict[str, int]:
    """Return the processors of a host or cluster, in whole MHz."""
    return {
        "totalSizeMHz": round(holder.cpu_capacity_mhz),
        "allocatedSizeMHz": round(holder.cpu_used_mhz),
    }


def memory_resource(holder: vrm_pb2.Cluster | vrm_pb2.Host) -> dict[str, int]:
    """Return the memory of a host or cluster, in whole MB."""
    return {
        "totalSizeMB": holder.memory_bytes // MIB,
        "allocatedSizeMB": holder.memory_used_bytes // MIB,
    }


def all_vms_view(
    cluster: vrm_pb2.Cluster, hosts: Sequence[vrm_pb2.Host], vms: Sequence[vrm_pb2.Vm]
) -> dict[str, Any]:
    """Return what all VMs of a cluster are configured with, and which part stopped ones have."""
    stopped = [vm for vm in vms if vm.state == common_pb2.VM_STATE_STOPPED]
    return {
        "cpuResource": {
            "totalVcpus": sum(one.spec.sockets * one.spec.cores_per_socket for one in hosts),
            "allocatedVcpus": sum(vm.spec.vcpus for vm in vms),
            **cpu_resource(cluster),
        },
        "memResource": {
            "totalSizeMB": cluster.memory_bytes // MIB,
            "allocatedSizeMB": sum(vm.spec.memory_bytes for vm in vms) // MIB,
        },
        "detailCpuResource": {"allocatedVcpus": {"Stopped": sum(vm.spec.vcpus for vm in stopped)}},
        "detailMemResource": {
            "allocatedSizeMB": {"Stopped": sum(vm.spec.memory_bytes for vm in stopped) // MIB}
        },
    }
