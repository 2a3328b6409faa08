"""Messages to the VRM about the hosts of a process."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from cluster.rpc import figures
from cluster.rpc.convert import cpu_to_message, host_to_message
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.v1 import agent_pb2, registry_pb2
from cluster.runtime.role import Endpoint
from fusion.arrays import Ints, places
from fusion.fleet.sharing import SharedMemory
from fusion.fleet.view import STATES, FleetView, VmColumns
from fusion.spec import CpuQos, HostSpec
from fusion.vms.states import vm_id

#: Number of each state in messages, by its code in a view.
STATE_NUMBERS = np.array([VM_STATES[state] for state in STATES])


def report_request(
    view: FleetView,
    incarnations: Mapping[str, int],
    sessions: Mapping[str, int],
    sequence: int,
) -> registry_pb2.ReportRequest:
    """Return the heartbeat of the hosts in ``incarnations`` as of ``view``."""
    hosts = view.hosts
    if len(incarnations) == len(hosts.names):
        return registry_pb2.ReportRequest(
            host=hosts.names,
            incarnation=[incarnations[name] for name in hosts.names],
            figures=figures.to_message(hosts.cpu_demand_mhz, hosts.cpu_used_mhz),
            memory_used_bytes=hosts.memory_used_bytes.tolist(),
            vms=_all_vm_rows(view.vms),
            session=[sessions[name] for name in hosts.names],
            sequence=sequence,
        )
    rows = _host_rows(view, incarnations)
    return registry_pb2.ReportRequest(
        host=[hosts.names[row] for row in rows.tolist()],
        incarnation=[incarnations[hosts.names[row]] for row in rows.tolist()],
        figures=figures.to_message(hosts.cpu_demand_mhz[rows], hosts.cpu_used_mhz[rows]),
        memory_used_bytes=hosts.memory_used_bytes[rows].tolist(),
        vms=_vm_rows(view, rows),
        session=[sessions[hosts.names[row]] for row in rows.tolist()],
        sequence=sequence,
    )


def shared_memory_reply(
    view: FleetView, shared: SharedMemory, host: str
) -> agent_pb2.GetSharedMemoryReply:
    """Return what the linked clones on ``host`` share."""
    host_row = view.hosts.names.index(host)
    there = {vm: part for (row, vm), part in shared.vms.items() if row == host_row}
    return agent_pb2.GetSharedMemoryReply(
        saved_bytes=int(shared.saved_bytes[host_row]),
        vm_number=there.keys(),
        shared_bytes=[part.size_bytes for part in there.values()],
        clones=[part.clones for part in there.values()],
    )


#: Number of times that a message is reused: it keeps the memory of replaced values until it is
#: freed.
MAX_REUSES = 100


class ReportMessage:
    """Heartbeats of a process, each written into the message of the last one.

    Only changed columns are written, so only one heartbeat may be under way at a time.
    """

    def __init__(self) -> None:
        self._request = registry_pb2.ReportRequest()
        self._reuses = 0  # number of reuses of the message
        self._view: object = None
        self._states: object = None
        self._incarnations: Mapping[str, int] = {}
        self._sessions: Mapping[str, int] = {}

    def write(
        self,
        view: FleetView,
        incarnations: Mapping[str, int],
        sessions: Mapping[str, int],
        sequence: int,
        ports: registry_pb2.PortRows | None = None,
    ) -> registry_pb2.ReportRequest:
        """Return the heartbeat for ``view`` and ``ports``; it is valid until the next call.

        ``incarnations`` and ``sessions`` must be new objects whenever their content changes.
        """
        request = self._write_hosts(view, incarnations, sessions, sequence)
        if ports is None:
            request.ClearField("ports")
            return request
        request = self._reused()
        request.ports.CopyFrom(ports)
        return request

    def _write_hosts(
        self,
        view: FleetView,
        incarnations: Mapping[str, int],
        sessions: Mapping[str, int],
        sequence: int,
    ) -> registry_pb2.ReportRequest:
        hosts, vms = view.hosts, view.vms
        as_before = (
            vms.state is self._states
            and incarnations is self._incarnations
            and sessions is self._sessions
        )
        if as_before and view is self._view:  # usual where only time passes
            self._request.sequence = sequence
            return self._request
        self._view = view
        if not as_before or len(incarnations) < len(hosts.names):
            self._states, self._incarnations, self._sessions = vms.state, incarnations, sessions
            since = self._request.since if as_before else sequence
            self._request = report_request(view, incarnations, sessions, sequence)
            self._request.since, self._request.figures_since = since, sequence
            return self._request
        # The states are unchanged, and with them the VMs and their memory.
        request = self._reused()
        request.sequence = request.figures_since = sequence
        request.figures = figures.to_message(hosts.cpu_demand_mhz, hosts.cpu_used_mhz)
        request.vms.figures = figures.to_message(
            vms.cpu_demand_mhz, vms.cpu_used_mhz, vms.cpu_ready_s
        )
        return request

    def _reused(self) -> registry_pb2.ReportRequest:
        """Return the last message for values that replace others, or a copy of it."""
        self._reuses += 1
        if self._reuses >= MAX_REUSES:
            request = self._request
            self._reuses, self._request = 0, registry_pb2.ReportRequest()
            self._request.MergeFrom(request)
        return self._request


def register_request(
    endpoint: Endpoint,
    specs: Sequence[HostSpec],
    view: FleetView,
    incarnations: Mapping[str, int],
    sequence: int,
) -> registry_pb2.RegisterRequest:
    """Return the registration of the hosts in ``incarnations``; ``specs`` are those of ``view``."""
    rows = _host_rows(view, incarnations)
    return registry_pb2.RegisterRequest(
        hosts=[
            registry_pb2.RegisterRequest.Host(
                spec=host_to_message(specs[row]), incarnation=incarnations[specs[row].name]
            )
            for row in rows.tolist()
        ],
        address=endpoint.address,
        metrics_url=endpoint.metrics_url,
        pid=endpoint.pid,
        vms=_vm_rows(view, rows),
        sequence=sequence,
    )


def list_hosts_reply(view: FleetView, incarnations: Mapping[str, int]) -> agent_pb2.ListHostsReply:
    """Return the full state of the hosts in ``incarnations``."""
    hosts = {
        row: agent_pb2.ListHostsReply.Host(
            name=view.hosts.names[row],
            incarnation=incarnations[view.hosts.names[row]],
            cpu_capacity_mhz=view.hosts.cpu_capacity_mhz[row],
            cpu_used_mhz=view.hosts.cpu_used_mhz[row],
            memory_bytes=int(view.hosts.memory_bytes[row]),
            memory_used_bytes=int(view.hosts.memory_used_bytes[row]),
        )
        for row in _host_rows(view, incarnations).tolist()
    }
    for vm, row in enumerate(view.vms.host_row.tolist()):
        if row in hosts:
            hosts[row].vms.append(_vm(view, vm))
    return agent_pb2.ListHostsReply(hosts=hosts.values())


def _host_rows(view: FleetView, incarnations: Mapping[str, int]) -> Ints:
    rows = [row for row, name in enumerate(view.hosts.names) if name in incarnations]
    return np.array(rows, dtype=np.intp)


def _all_vm_rows(vms: VmColumns) -> registry_pb2.VmRows:
    return registry_pb2.VmRows(
        vm_number=vms.number.tolist(),
        host_row=vms.host_row.tolist(),
        state=STATE_NUMBERS[vms.state].tolist(),
        figures=figures.to_message(vms.cpu_demand_mhz, vms.cpu_used_mhz, vms.cpu_ready_s),
    )


def _vm_rows(view: FleetView, rows: Ints) -> registry_pb2.VmRows:
    """Return the VMs on the hosts of ``rows``, with host rows as in the message."""
    position = np.full(len(view.hosts.names), -1)
    position[rows] = np.arange(len(rows))
    message_row = position[view.vms.host_row]
    vms = places(message_row >= 0)
    return registry_pb2.VmRows(
        vm_number=view.vms.number[vms].tolist(),
        host_row=message_row[vms].tolist(),
        state=STATE_NUMBERS[view.vms.state[vms]].tolist(),
        figures=figures.to_message(
            view.vms.cpu_demand_mhz[vms], view.vms.cpu_used_mhz[vms], view.vms.cpu_ready_s[vms]
        ),
    )


def _vm(view: FleetView, row: int) -> agent_pb2.ListHostsReply.Vm:
    qos = CpuQos(
        shares=int(view.vms.cpu_shares[row]),
        limit_mhz=float(view.vms.cpu_limit_mhz[row]),
        reservation_mhz=float(view.vms.cpu_reservation_mhz[row]),
    )
    return agent_pb2.ListHostsReply.Vm(
        vm=vm_id(int(view.vms.number[row])),
        name=view.vms.names[row],
        state=VM_STATES[STATES[view.vms.state[row]]],
        cpu=cpu_to_message(qos),
        cpu_demand_mhz=view.vms.cpu_demand_mhz[row],
        cpu_used_mhz=view.vms.cpu_used_mhz[row],
        cpu_ready_s=view.vms.cpu_ready_s[row],
        memory_bytes=int(view.vms.memory_bytes[row]),
    )
