"""Hosts in the JSON of FusionCompute."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

from cluster.frontends.identities import Urns, uuid_of
from cluster.frontends.rest.views.clusters import cpu_resource, memory_resource
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.units import MIB

#: A host in maintenance is normal, and has ``isMaintaining``.
STATUS = {
    common_pb2.HOST_STATE_POWERED_OFF: "poweroff",
    common_pb2.HOST_STATE_BOOTING: "booting",
    common_pb2.HOST_STATE_INITIALISING: "initial",
    common_pb2.HOST_STATE_NORMAL: "normal",
    common_pb2.HOST_STATE_MAINTENANCE: "normal",
    common_pb2.HOST_STATE_DISCONNECTED: "unknown",
    common_pb2.HOST_STATE_ISOLATED: "fault",
    common_pb2.HOST_STATE_FAULTY: "fault",
}


def host_view(urns: Urns, host: vrm_pb2.Host, ip: str) -> dict[str, Any]:
    spec, urn = host.spec, urns.both("hosts", host.spec.name)
    cpu, memory = cpu_resource(host), memory_resource(host)
    return {
        **urn,
        "uuid": uuid_of(urn["urn"], {}),
        "name": spec.name,
        "hostRealName": spec.name,
        "description": "",
        "ip": ip,
        "bmcIp": "",
        "bmcUserName": "",
        "clusterUrn": urns.of("clusters", spec.cluster),
        "clusterName": spec.cluster,
        "status": STATUS.get(host.state, "unknown"),
        "isMaintaining": host.state == common_pb2.HOST_STATE_MAINTENANCE,
        "isFailOverHost": False,
        "cpuQuantity": spec.sockets * spec.cores_per_socket,
        "physicalCpuQuantity": spec.sockets,
        "cpuMHz": round(spec.core_mhz),
        "memQuantityMB": spec.memory_bytes // MIB,
        "memoryQuantityMB": spec.memory_bytes // MIB,  # the same in later versions
        "memoryUsedMB": host.memory_used_bytes // MIB,
        "runningVmCount": host.vms,
        "vmCount": host.vms,
        "cpuUsage": _percent(cpu["allocatedSizeMHz"], cpu["totalSizeMHz"]),
        "memUsage": _percent(memory["allocatedSizeMB"], memory["totalSizeMB"]),
        "logicDiskUsage": "",
        "nicQuantity": len(spec.nics),
        "attachedISOVMs": [],
        "computeResourceStatics": urns.uri("hosts", spec.name, "computeResourceStatics"),
        "multiPathMode": "",
        "hostMultiPathMode": "",
        "imcSetting": "",
        "maxImcSetting": spec.cpu_generation,
        "cpuModel": spec.cpu_generation,
        "gpuCapacity": spec.gpus.passthrough + spec.gpus.shared,
        "gpuCapacityReboot": spec.gpus.passthrough + spec.gpus.shared,
        "ntpIp1": "",
        "ntpIp2": "",
        "ntpIp3": "",
        "ntpCycle": 0,
        "clusterEnableIOTailor": False,
        "vendor": "emulated",
        "model": spec.cpu_generation,
        "hypervisor": "emulated",
        "cpuResource": cpu,
        "memResource": memory,
        "params": {"realtimeUsedSizeMB": str(memory["allocatedSizeMB"])},
    }


def _percent(used: int, total: int) -> float:
    return round(100 * used / total, 2) if total else 0.0


def host_counts(hosts: Iterable[vrm_pb2.Host]) -> dict[str, int]:
    """Return the number of hosts by status."""
    counts = Counter(STATUS.get(host.state, "unknown") for host in hosts)
    kinds = (*dict.fromkeys(STATUS.values()), "rebooting", "shutdowning")
    return {"total": counts.total()} | {kind: counts[kind] for kind in kinds}
