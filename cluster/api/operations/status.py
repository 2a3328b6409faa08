"""Summary of a datacenter."""

from __future__ import annotations

from cluster.api.operations.clusters import cluster_row
from cluster.api.operations.hosts import host_row
from cluster.api.operations.rows import Row
from cluster.api.operations.services import service_row
from cluster.api.operations.vms import vm_row
from cluster.rpc.v1 import vrm_pb2 as vrm


def status_row(status: vrm.Status) -> Row:
    return {
        "datacenter": status.datacenter,
        "world": status.world,
        "now_s": status.now_s,
        "speed": status.speed,
        "vrm": {
            "address": status.vrm_address,
            "pid": status.vrm_pid,
            "metrics_url": status.vrm_metrics_url,
            "generation": status.vrm_generation,
        },
        "clusters": [cluster_row(cluster) for cluster in status.clusters],
        "hosts": [host_row(host) for host in status.hosts],
        "vms": [vm_row(vm) for vm in status.vms],
        "services": [service_row(service) for service in status.services],
    }
