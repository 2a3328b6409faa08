"""Present use of clusters, hosts and VMs, under the names that FusionCompute gives its metrics."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import grpc

from cluster.frontends.rest.call import Call
from cluster.frontends.rest.labels import labels_of, shown_name
from cluster.rpc.v1 import agent_pb2, capture_pb2, common_pb2, vrm_pb2
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
from fusion.units import KIB

#: Units by metric. The order is that of the columns in the history.
UNITS = {
    "cpu_usage": "%",
    "mem_usage": "%",
    "disk_io_in": "KB/s",
    "disk_io_out": "KB/s",
    "disk_req_in": "times/s",
    "disk_req_out": "times/s",
    "nic_byte_in": "KB/s",
    "nic_byte_out": "KB/s",
}

#: Other names of FusionCompute for the same figure of a host.
SAME = {"domU_cpu_usage": "cpu_usage", "domU_mem_usage": "mem_usage"}

KINDS = "clusters", "hosts", "vms", "datastores"

#: VMs in one answer of the VRM, so that no heartbeat waits for a long one.
AT_ONCE = 200

#: Hosts in datacenters whose samples have the memory of VMs.
MOST_HOSTS = 100


#: Names in place of that of a memory profile.
_NO_PROFILE = ("", "none")


class Reading(NamedTuple):
    """Metrics of an object of ``kind``; those that the emulator does not measure are absent."""

    kind: str
    identity: str
    name: str
    values: dict[str, float]


async def read_all(call: Call) -> list[Reading]:
    """Return the readings of all objects.

    Memory of VMs is absent in large datacenters, since each host has to be asked.
    """
    traffic = await _traffic(call)
    hosts = (await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts
    clusters = (await call.ask(call.vrm.ListClusters, vrm_pb2.ListClustersRequest())).clusters
    found = [
        *_of_clusters(clusters, hosts, traffic),
        *(_of_host(host, traffic) for host in hosts),
    ]
    asked = {host.spec.name for host in hosts if host.vms} if len(hosts) <= MOST_HOSTS else set()
    memory = await _memory(call, asked, clusters)
    offset, total = 0, 1
    while offset < total:
        query = vrm_pb2.ListVmsQuery(offset=offset, limit=AT_ONCE)
        answer = await call.ask(call.vrm.ListVms, query)
        found += (_of_vm(vm, traffic, memory) for vm in answer.vms)
        offset, total = offset + AT_ONCE, answer.total
    return found


async def read_some(call: Call, kind: str, identities: Sequence[str]) -> list[Reading]:
    """Return the readings of objects of one of ``KINDS``. Raises an error for unknown ones.

    Datastores have no metrics, but clients ask for those of all kinds.
    """
    if not identities:
        return []
    if kind == "datastores":
        stores = vrm_pb2.ListDatastoresQuery(names=identities)
        found = (await call.ask(call.vrm.ListDatastores, stores)).datastores
        return [Reading(kind, store.name, store.name, {}) for store in found]
    traffic = await _traffic(call)
    if kind == "vms":
        vms = (await call.ask(call.vrm.ListVms, vrm_pb2.ListVmsQuery(vms=identities))).vms
        clusters = (await call.ask(call.vrm.ListClusters, vrm_pb2.ListClustersRequest())).clusters
        memory = await _memory(call, {vm.host for vm in vms if vm.host}, clusters)
        return [_of_vm(vm, traffic, memory) for vm in vms]
    if kind == "hosts":
        query = vrm_pb2.ListHostsQuery(names=identities)
        return [
            _of_host(host, traffic) for host in (await call.ask(call.vrm.ListHosts, query)).hosts
        ]
    wanted = vrm_pb2.ListClustersRequest(names=identities)
    clusters = (await call.ask(call.vrm.ListClusters, wanted)).clusters
    hosts = (await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts
    return [*_of_clusters(clusters, hosts, traffic)]


class _Traffic(NamedTuple):
    """KB per second received and sent, by the name of a VM or host; ``None``: not measured."""

    vms: dict[str, list[float]] | None
    hosts: dict[str, list[float]] | None


async def _traffic(call: Call) -> _Traffic:
    """Return the traffic, which only a distributed switch measures."""
    request = capture_pb2.ReadPortUseRequest()
    try:
        use = await call.ask(call.stub(PortTrafficStub).ReadPortUse, request)
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.FAILED_PRECONDITION:
            return _Traffic(None, None)
        raise
    vms: dict[str, list[float]] = {}
    hosts: dict[str, list[float]] = {}
    for port in use.ports:
        rates = port.per_second
        _add(vms, port.vm, rates.received_bytes / KIB, rates.sent_bytes / KIB)
    for uplink in use.uplinks:
        received, sent = uplink.received_bps, uplink.sent_bps
        _add(hosts, uplink.host, received / 8 / KIB, sent / 8 / KIB)
    return _Traffic(vms, hosts)


def _add(rates: dict[str, list[float]], name: str, received: float, sent: float) -> None:
    total = rates.setdefault(name, [0.0, 0.0])
    total[0] += received
    total[1] += sent


async def _memory(
    call: Call, hosts: set[str], clusters: Sequence[vrm_pb2.Cluster]
) -> dict[int, float]:
    """Return the share of its memory that each VM on ``hosts`` uses, in per cent.

    Only hosts that overcommit their memory know it. VMs of hosts that do not answer are absent.
    """
    found: dict[int, float] = {}
    if not any(cluster.memory_overcommit for cluster in clusters):
        return found
    for host in sorted(hosts):
        try:
            memory = await call.vrm.GetHostMemory(
                agent_pb2.GetHostMemoryRequest(host=host), timeout=2.0
            )
        except grpc.aio.AioRpcError:
            continue
        if memory.mechanisms:
            rows = zip(memory.vm_number, memory.needed_bytes, memory.size_bytes, strict=True)
            found |= {number: _percent(needed, size) for number, needed, size in rows}
    call.context.memory = {**call.context.memory, **found}
    return found


def _memory_need(spec: common_pb2.VmSpec, demand_mhz: float) -> float | None:
    """Return the share of its memory that a VM uses by its memory profile, in per cent.

    Without a profile, it is unknown.
    """
    memory = spec.memory
    if memory.profile in _NO_PROFILE:
        return None
    busy = min(demand_mhz / (spec.vcpus * spec.vcpu_mhz), 1.0)
    need = memory.idle_need + (memory.busy_need - memory.idle_need) * busy
    return 100.0 * min(need, 1.0 - memory.zero_share)


def _percent(used: float, capacity: float) -> float:
    return 100.0 * used / capacity if capacity else 0.0


def _of_clusters(
    clusters: Sequence[vrm_pb2.Cluster], hosts: Sequence[vrm_pb2.Host], traffic: _Traffic
) -> Iterator[Reading]:
    for cluster in clusters:
        names = [host.spec.name for host in hosts if host.spec.cluster == cluster.name]
        values = _use(cluster)
        if traffic.hosts is not None:
            rates = [traffic.hosts.get(name, (0.0, 0.0)) for name in names]
            values["nic_byte_in"] = sum(received for received, _ in rates)
            values["nic_byte_out"] = sum(sent for _, sent in rates)
        yield Reading("clusters", cluster.name, cluster.name, values)


def _of_host(host: vrm_pb2.Host, traffic: _Traffic) -> Reading:
    name = host.spec.name
    return Reading("hosts", name, name, _use(host) | _rates(traffic.hosts, name))


def _use(holder: vrm_pb2.Cluster | vrm_pb2.Host) -> dict[str, float]:
    return {
        "cpu_usage": _percent(holder.cpu_used_mhz, holder.cpu_capacity_mhz),
        "mem_usage": _percent(holder.memory_used_bytes, holder.memory_bytes),
    }


def _rates(traffic: dict[str, list[float]] | None, name: str) -> dict[str, float]:
    if traffic is None:
        return {}
    received, sent = traffic.get(name, (0.0, 0.0))
    return {"nic_byte_in": received, "nic_byte_out": sent}


def _of_vm(vm: vrm_pb2.Vm, traffic: _Traffic, memory: Mapping[int, float]) -> Reading:
    """Return the readings of a VM; one that is off uses nothing."""
    spec = vm.spec
    values = {"cpu_usage": _cpu_use(spec, vm.cpu_used_mhz)}
    used = _memory_use(vm, vm.cpu_demand_mhz, memory)
    if used is not None:
        values["mem_usage"] = used
    name = shown_name(spec, labels_of(spec))
    return Reading("vms", vm.id, name, values | _disk(vm) | _rates(traffic.vms, spec.name))


def _cpu_use(spec: common_pb2.VmSpec, used_mhz: float) -> float:
    most_mhz = spec.vcpus * spec.vcpu_mhz
    if spec.cpu.limit_mhz:
        most_mhz = max(min(most_mhz, spec.cpu.limit_mhz), spec.cpu.reservation_mhz)
    return _percent(used_mhz, most_mhz)


def _memory_use(vm: vrm_pb2.Vm, demand_mhz: float, memory: Mapping[int, float]) -> float | None:
    if not vm.host:
        return 0.0
    known = memory.get(int(vm.id[2:]))
    return _memory_need(vm.spec, demand_mhz) if known is None else known


def latest_use(
    vm: vrm_pb2.Vm, used_mhz: float, demand_mhz: float, memory: Mapping[int, float]
) -> dict[str, float | str]:
    """Return the present use of a VM for lists, by its keys there; what is unknown is empty.

    ``memory`` is what hosts answered last, so that lists need not wait for them.
    """
    used = _memory_use(vm, demand_mhz, memory)
    return {
        "cpuUsage": round(_cpu_use(vm.spec, used_mhz), 2),
        "memUsage": "" if used is None else round(used, 2),
    }


def _disk(vm: vrm_pb2.Vm) -> dict[str, float]:
    """Return reads (out) and writes (in) of the disks, in requests and KB per second."""
    loads = [each.disk.works for each in vm.spec.volumes if each.HasField("disk")]
    if not (vm.spec.volumes and vm.spec.volumes[0].HasField("disk")):
        loads.append(vm.spec.disk.works)
    iops = sum(each.iops for each in loads)
    read_share = sum(each.iops * each.read_share for each in loads) / iops if iops else 0.0
    reads = vm.disk_served_iops * (read_share if iops else loads[0].read_share)
    writes = vm.disk_served_iops - reads
    size_kb = sum(each.bytes_s for each in loads) / iops / KIB if iops else 0.0
    return {
        "disk_io_in": writes * size_kb,
        "disk_io_out": reads * size_kb,
        "disk_req_in": writes,
        "disk_req_out": reads,
    }
