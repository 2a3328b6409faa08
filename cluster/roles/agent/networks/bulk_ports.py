"""Ports of the VMs on the hosts of a process, with their limits and uplinks."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Mapping

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.rpc.v1 import network_pb2 as pb
from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.packet_cost import MIRROR, READER, SWITCHING
from fusion.networks.shaping.ports import NEW, NO_COPIES, Copies, Port, PortState
from fusion.networks.shaping.settings import UNSHAPED
from fusion.networks.switching.config import Direction, Mirror, ToPort
from fusion.settings.vnics import VnicKind

#: Distance of the numbers of two VMs' ports: see ``fusion.networks.port_totals``.
_CARDS = 16

_NOT_MIRRORED = dict.fromkeys(Direction, NO_COPIES)


class BulkPorts:
    """Keeps the ports in ``traffic`` as they are configured.

    Without ``every`` port, only those with a limit are there, and others are never delayed. It can
    be set before an ``update``.
    """

    def __init__(
        self,
        switches: HostSwitches,
        traffic: BulkTraffic,
        hosts: Mapping[str, int],
        uplinks: Mapping[tuple[str, str], int],
        *,
        every: bool,
    ) -> None:
        """``hosts`` and ``uplinks`` are their rows in ``traffic``."""
        self._switches = switches
        self._traffic = traffic
        self._hosts, self._uplinks = hosts, uplinks
        self.every = every
        self._vms: dict[int, None] = {}
        self._ports: dict[int, Port] = {}  # by key
        self._mirrors: Mapping[str, Mirror] = {}
        self._copying: dict[str, dict[Direction, Copies]] = {}  # by name of the port

    def __len__(self) -> int:
        return len(self._ports)

    def connect(self, vm: int, states: Iterable[pb.PortState]) -> None:
        """Add the ports of a VM that starts or arrives; they continue with ``states``."""
        self.disconnect(vm)
        self._vms[vm] = None
        state_of = {state.vnic: _state(state) for state in states}
        for vnic, port in self._configured(vm):
            key = port_key(vm, vnic)
            self._ports[key] = port
            self._traffic.add_port(key, port, state_of.get(vnic, NEW))

    def disconnect(self, vm: int) -> None:
        """Remove the ports of a VM, if it has any."""
        if self._vms.pop(vm, self) is not self:
            for key in [key for key in port_keys(vm) if key in self._ports]:
                del self._ports[key]
                self._traffic.remove_port(key)

    def keep(self, present: Collection[int]) -> None:
        """Remove the ports of all VMs that are not ``present``."""
        for vm in [vm for vm in self._vms if vm not in present]:
            self.disconnect(vm)

    def update(self) -> None:
        """Apply changed settings and uplinks to all ports. Others are not disturbed."""
        for vm in self._vms:
            for vnic, port in self._configured(vm):
                key = port_key(vm, vnic)
                before = self._ports.get(key)
                if before is None:
                    self._traffic.add_port(key, port)
                elif port != before:
                    self._traffic.change_port(key, port)
                self._ports[key] = port

    def export(self, vm: int, states: Iterable[pb.PortState]) -> None:
        """Write the tokens of the ports of a VM into ``states``."""
        for state in states:
            key = port_key(vm, state.vnic)
            if key in self._ports:
                tokens = self._traffic.port_state(key)
                if math.isfinite(tokens.sent_tokens):
                    state.sent_tokens = tokens.sent_tokens
                if math.isfinite(tokens.received_tokens):
                    state.received_tokens = tokens.received_tokens

    def _configured(self, vm: int) -> Iterator[tuple[int, Port]]:
        """Yield the network cards of a VM whose ports are needed, with the settings of each."""
        config = self._switches.config
        switches = self._switches
        for port, message in zip(switches.ports(vm), switches.messages(vm), strict=True):
            group = config.port_groups.get(port.group)  # it may arrive later than the VM
            shaping = UNSHAPED if group is None else group.shaping
            key = port_key(vm, port.vnic)
            if not self.every and shaping == UNSHAPED and key not in self._ports:
                continue
            uplink = port.host, self._switches.uplink(vm, port.vnic)
            copies = self._copies(port.name)
            kind = VnicKind(message.kind or VnicKind.VIRTIO)
            yield (
                port.vnic,
                Port(
                    self._hosts[port.host],
                    shaping,
                    SWITCHING[kind],
                    queues=message.queues or 1,
                    uplink=self._uplinks.get(uplink, 0),
                    sent_copies=copies[Direction.OUT],
                    received_copies=copies[Direction.IN],
                ),
            )

    def _copies(self, port: str) -> Mapping[Direction, Copies]:
        """Return the copies of the traffic of a port by mirrors, as the VM sees the directions."""
        mirrors = self._switches.config.mirrors
        if mirrors is not self._mirrors:
            self._mirrors, self._copying = mirrors, {}
            for mirror in mirrors.values():
                for source in mirror.sources:
                    copying = self._copying.setdefault(source, dict.fromkeys(Direction, NO_COPIES))
                    for direction in mirror.directions:
                        copying[direction] = _added(copying[direction], mirror)
        return self._copying.get(port, _NOT_MIRRORED)


def _added(copies: Copies, mirror: Mirror) -> Copies:
    """Return ``copies`` with those of one more mirror."""
    if isinstance(mirror.to, ToPort):  # a VM on the same host reads them
        return Copies(copies.work + MIRROR + READER, copies.leaving)
    return Copies(copies.work + MIRROR, copies.leaving + 1.0)


def port_key(vm: int, vnic: int = 0) -> int:
    """Return the number of a port in ``BulkTraffic``."""
    return port_keys(vm)[vnic]


def port_keys(vm: int) -> range:
    """Return the numbers of all ports that a VM can have."""
    return range(vm * _CARDS, (vm + 1) * _CARDS)


def _state(message: pb.PortState) -> PortState:
    """Return the tokens in ``message``. Counters go with the VM separately."""
    return PortState(
        message.sent_tokens if message.HasField("sent_tokens") else math.inf,
        message.received_tokens if message.HasField("received_tokens") else math.inf,
    )
