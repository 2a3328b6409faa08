"""Checks invariants at the end of a live experiment, through the gRPC interfaces."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

import grpc

from cluster.rpc.convert import host_from_message
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import agent_pb2, agent_pb2_grpc, common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.errors import FusionError

#: Time after the last fault in which the VRM and all hosts must agree.
AGREED_WITHIN_S = 30.0
RETRY_S = 1.0
ANSWER_S = 10.0

#: Tolerance of floating-point sums.
SLACK = 1e-6

Host = agent_pb2.ListHostsReply.Host
HostsOfVms = Mapping[str, Sequence[str]]  # by VM: hosts that have it and did not freeze it


async def violations(network: Network, clock: Clock) -> tuple[str, ...]:
    """Return a sentence per violation that remains after ``AGREED_WITHIN_S``.

    Raises ``FusionError`` if the invariants cannot be checked.
    """
    deadline_s = clock.now() + AGREED_WITHIN_S
    while True:
        found: tuple[str, ...] | None = None
        try:
            found = tuple(find_violations(*await _request(network)))
        except grpc.aio.AioRpcError as failure:
            if clock.now() > deadline_s:
                why = reason_of(failure, "the datacenter")
                raise FusionError(f"the invariants could not be checked: {why}") from failure
        if found is not None and (not found or clock.now() > deadline_s):
            return found
        await clock.sleep(RETRY_S)


def find_violations(status: vrm_pb2.Status, hosts: Sequence[Host]) -> list[str]:
    """Return the violations in the status of the VRM and the reports of all serving hosts."""
    return [*_overfull(status, hosts), *_misplaced(status, _hosts_of_vms(hosts))]


async def _request(network: Network) -> tuple[vrm_pb2.Status, list[Host]]:
    stub = vrm_pb2_grpc.VrmStub(network.channel(VRM))
    status = await stub.GetStatus(vrm_pb2.GetStatusRequest(), timeout=ANSWER_S)
    serving = {
        host.address: host.spec.name
        for host in status.hosts
        if host.state in (common_pb2.HOST_STATE_NORMAL, common_pb2.HOST_STATE_MAINTENANCE)
    }
    replies = await asyncio.gather(*(_hosts(network, name) for name in serving.values()))
    return status, [host for reply in replies for host in reply.hosts]


async def _hosts(network: Network, name: str) -> agent_pb2.ListHostsReply:
    stub = agent_pb2_grpc.AgentStub(network.channel(name))
    return await stub.ListHosts(agent_pb2.ListHostsRequest(), timeout=ANSWER_S)


def _hosts_of_vms(hosts: Sequence[Host]) -> HostsOfVms:
    found: dict[str, list[str]] = defaultdict(list)
    for host in hosts:
        for vm in host.vms:
            if not vm.held:
                found[vm.vm].append(host.name)
    return found


def _overfull(status: vrm_pb2.Status, hosts: Sequence[Host]) -> Iterator[str]:
    specs = (host_from_message(each.spec) for each in status.hosts if each.spec.restart_ratio)
    after_failovers = {spec.name: spec.restart_memory_bytes for spec in specs}
    for host in hosts:
        if host.cpu_used_mhz > host.cpu_capacity_mhz * (1 + SLACK):
            yield f"host {host.name} is granting more CPU than it has"
        if host.memory_used_bytes > after_failovers.get(host.name, host.memory_bytes):
            yield f"host {host.name} is granting more memory than it has"


def _misplaced(status: vrm_pb2.Status, holding: HostsOfVms) -> Iterator[str]:
    """Yield VMs that are on several hosts, or on another host than the VRM has recorded. Migrating
    ones may be.
    """
    for vm in status.vms:
        where = holding.get(vm.id, [])
        if vm.state == common_pb2.VM_STATE_MIGRATING:
            continue
        if len(where) > 1:
            yield f"VM {vm.spec.name} is on {' and on '.join(where)}"
        elif vm.state == common_pb2.VM_STATE_RUNNING and not vm.held and where != [vm.host]:
            yield f"VM {vm.spec.name} is on {where[0] if where else 'no host'}, not on {vm.host}"
