"""The distributed switch: its settings, loads, uplinks, and ways of packets."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

import grpc

from cluster.rpc.faults import fault_message
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.telemetry.state_history.sections.pace import Pace, refused
from cluster.telemetry.state_history.sections.section import Channel, Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from fusion.chaos.faults.schedule import Fault
from fusion.networks.switching.port_state import PortState

_SETTINGS = ("switches", "port_groups", "ports", "subnets", "security_groups", "mirrors")
_LOADS = ("uplinks", "port_groups", "loads")

#: Questions of which the answers are kept, and closed ports among them.
_MOST_QUESTIONS, _MOST_CLOSED = 8, 3
#: Ports above which everything is read less often, since each answer needs all of them.
_MANY_PORTS = 1000
#: Readings after which all uplinks are written again, for those who keep the last hour only.
_WHOLE = 20


class Networks:
    """The tables ``networks``, ``ways`` and ``out_of_sync``, the log ``traffic``, and the fact
    ``switched``.

    ``networks`` has the settings, and ``ways`` answers to the questions that the rules of security
    groups pose. A row of ``traffic`` has its instant, uplinks that have changed, and bits per
    second of each port group; ``True`` follows if it has all uplinks. An uplink is its index in the
    settings, bits per second in both directions, ports, and whether it has failed.
    ``out_of_sync`` has a row for each period in which a host lacked the latest configuration.
    """

    def __init__(self, channel: Channel) -> None:
        self._networks = NetworksStub(channel)
        #: Active faults, which the VRM doesn't know.
        self.faults: Sequence[Fault] = ()
        self._exists: bool | None = None
        self._settings = Pace(soonest=4, latest=30)
        self._loads = Pace(soonest=4, latest=4)
        self._ways = Pace(soonest=4, latest=20)
        self._known: tuple[object, ...] | None = None
        self._ports = 0
        self._uplinks: list[list[int]] = []
        self._groups: list[int] = []
        self._questions: list[tuple[str, str, str, int]] = []
        self._asked: set[tuple[str, str, str, int]] = set()
        self._timelines = StateTimeline("networks"), StateTimeline("ways")
        self._rows = 0
        self._out_of_sync: list[str] = []
        self._out_of_sync_rows = StateTimeline("out_of_sync", digits=3)

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if self._exists is False:
            return
        self._take_out_of_sync(states, patch)
        of_ports = states.generation, states.network_changes, self._out_of_sync, self._failed()
        changes = of_ports, states.names, states.events
        try:
            if self._settings.is_time(changes):
                await self._read_settings(of_ports, states.now_s, patch)
            if self._loads.is_time(None):
                await self._read_loads(states.now_s, patch)
            failed = self._failed()
            if self._ways.is_time((self._known, failed, states.task_changes, self.faults)):
                await self._ask(states.now_s, patch)
        except grpc.aio.AioRpcError as error:
            if not refused(error):
                raise
            if self._exists is None:
                self._exists = patch.facts["switched"] = False

    def _failed(self) -> list[int]:
        """Return the indexes of the failed uplinks."""
        return [index for index, uplink in enumerate(self._uplinks) if uplink[3]]

    def _take_out_of_sync(self, states: vrm_pb2.States, patch: Patch) -> None:
        before, self._out_of_sync = self._out_of_sync, list(states.out_of_sync_host)
        for host in before:
            if host not in self._out_of_sync:
                self._out_of_sync_rows.end(host, states.now_s, patch)
        for host in self._out_of_sync:
            self._out_of_sync_rows.put(host, {"host": host}, states.now_s, patch)

    async def _read_settings(self, of_ports: object, now_s: float, patch: Patch) -> None:
        found = await self._networks.GetNetwork(pb.GetNetworkRequest(parts=_SETTINGS))
        if not self._exists:
            self._exists = patch.facts["switched"] = True
        known = of_ports, found.revision, list(found.ports)
        if known == self._known:
            return
        self._known, self._ports = known, sum(found.ports)
        for pace in (self._settings, self._loads, self._ways):
            pace.slow_down(self._ports / _MANY_PORTS)
        self._loads.hurry()
        self._ways.hurry()
        uplinks = await self._networks.GetNetwork(pb.GetNetworkRequest(parts=["uplinks"]))
        settings = {
            "switches": [
                {"name": each.name, "bonding": each.bonding, "vlans": each.vlans}
                for each in found.switches
            ],
            "groups": [
                {
                    "name": group.name,
                    "switch": group.switch,
                    "vlans": group.vlans,
                    "subnet": group.subnet,
                    "down": group.down,
                    "ports": ports,
                }
                for group, ports in zip(found.port_groups, found.ports, strict=True)
            ],
            "subnets": [
                {"name": each.name, "vlan": each.vlan, "network": each.network,
                 "free": each.free_addresses}
                for each in found.subnets
            ],
            "security": [
                {"name": each.name, "rules": [_rule(rule) for rule in each.rules]}
                for each in found.security_groups
            ],
            "mirrors": [[each.name, each.problem] for each in found.mirrors],
            "uplinks": [
                [each.host, each.nic, each.switch, each.physical_switch, each.link_bps]
                for each in uplinks.uplinks
            ],
        }  # fmt: skip
        ports = (await self._networks.ListPorts(pb.ListPortsRequest())).ports
        settings["closed"] = [_closed_row(each) for each in ports if _is_blocked(each)]
        self._questions = _questions(ports, found.security_groups)
        self._timelines[0].put("", settings, now_s, patch)

    async def _read_loads(self, now_s: float, patch: Patch) -> None:
        found = await self._networks.GetNetwork(pb.GetNetworkRequest(parts=_LOADS))
        uplinks = [
            [
                _rounded(each.load.sent_bps),
                _rounded(each.load.received_bps),
                each.ports,
                each.failed,
            ]
            for each in found.uplinks
        ]
        groups = [_rounded(load.sent_bps + load.received_bps) for load in found.loads]
        whole = self._rows % _WHOLE == 0 or len(uplinks) != len(self._uplinks)
        changed = [[i, *row] for i, row in enumerate(uplinks) if whole or row != self._uplinks[i]]
        self._rows += 1
        if changed or groups != self._groups:
            row = [round(now_s, 1), changed, groups, whole]
            patch.logs.setdefault("traffic", []).append(row)
        self._uplinks, self._groups = uplinks, groups

    async def _ask(self, now_s: float, patch: Patch) -> None:
        for gone in self._asked - set(self._questions):
            self._timelines[1].end(gone, now_s, patch)
        self._asked = set(self._questions)
        for question in self._questions:
            source, destination, protocol, port = question
            request = pb.TracePacketRequest(
                source=source, destination=destination, protocol=protocol, port=port
            )
            request.faults.extend(map(fault_message, self.faults))
            try:
                way = await self._networks.TracePacket(request)
            except grpc.aio.AioRpcError as error:
                if refused(error):
                    continue  # one of its VMs was deleted meanwhile
                raise
            answer = {
                "source": source,
                "destination": destination,
                "protocol": protocol,
                "port": port,
                "reached": way.reached,
                "reason": way.reason,
                "sentence": way.sentence,
                "dropped": way.dropped,
                "out_of_sync_hosts": list(way.out_of_sync_hosts),
                "steps": [
                    {"stage": each.stage, "place": each.place, "text": each.text,
                     "after": each.after, "reason": each.reason, "vlan": each.vlan or None}
                    for each in way.steps
                ],
            }  # fmt: skip
            self._timelines[1].put(question, answer, now_s, patch)


def _is_blocked(status: pb.PortStatus) -> bool:
    return PortState(status.state).blocks_vm


def _closed_row(status: pb.PortStatus) -> list[str]:
    """Return the VM, port group, MAC address, state and label of a blocked port."""
    port = status.port
    return [status.vm, port.group, port.mac, status.state, PortState(status.state).label]


def _rule(rule: pb.SecurityRule) -> dict[str, Any]:
    return {
        "direction": rule.direction,
        "protocol": rule.protocol,
        "ports": rule.ports,
        "peer": rule.peer_group or rule.peer_network,
        "refuse": rule.refuse,
    }


def _questions(
    ports: Sequence[pb.PortStatus], groups: Iterable[pb.SecurityGroup]
) -> list[tuple[str, str, str, int]]:
    """Return source, destination, protocol and port of packets about which people would ask.

    Each rule that lets packets in poses one, and each blocked port.
    """
    first: dict[str, str] = {}
    counts = Counter(each.vm for each in ports)
    closed, any_vm = list[tuple[str, int]](), ""
    entry = {group.name: _entry(group) for group in groups}
    for each in ports:
        name = each.vm if counts[each.vm] == 1 else each.port.name  # a trace needs one port
        any_vm = any_vm or name
        for group in each.port.security_groups:
            if not _is_blocked(each):
                first.setdefault(group, name)
        if _is_blocked(each):
            doors = [entry[group] for group in each.port.security_groups if entry.get(group)]
            closed.append((name, doors[0] if doors else 80))
    found = [("client", vm, "tcp", door) for vm, door in closed[-_MOST_CLOSED:]]
    for owner in groups:
        for rule in owner.rules:
            port = _first_port(rule)
            target, source = first.get(owner.name), first.get(rule.peer_group, "client")
            if rule.direction != "in" or rule.refuse or not port or rule.peer_network:
                continue
            if target and source != target:
                found.append((source, target, rule.protocol or "tcp", port))
    if not found and any_vm:
        found.append(("client", any_vm, "tcp", 80))
    return list(dict.fromkeys(found))[:_MOST_QUESTIONS]


def _entry(group: pb.SecurityGroup) -> int:
    """Return a port that ``group`` opens; 0 if there is none."""
    return next((port for rule in group.rules if (port := _first_port(rule))), 0)


def _first_port(rule: pb.SecurityRule) -> int:
    first = rule.ports.replace(",", "-").split("-")[0].strip()
    return int(first) if first.isdecimal() and rule.protocol in ("tcp", "udp") else 0


def _rounded(bps: float) -> int:
    """Return a rate with two digits, so that small changes are none."""
    return int(float(f"{bps:.1e}"))
