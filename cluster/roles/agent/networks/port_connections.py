"""Connections that the ports of these hosts have let through, which go with their VMs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from cluster.rpc.v1 import network_pb2 as pb
from cluster.runtime.clock import Clock
from fusion.networks.switching.config import Protocol
from fusion.networks.switching.connections import Connection, Connections
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port

_NEW = pb.PortState()


class PortConnections:
    """State by which the rest of a connection passes after the rules have changed.

    A VM that migrates takes it along. After a failover it is empty: the rules decide anew.
    """

    def __init__(self, clock: Clock, ports: Callable[[int], Iterable[Port]]) -> None:
        """``ports`` returns the ports of a VM here."""
        self._clock = clock
        self._ports = ports
        self._known = Connections()

    def pass_packet(self, packet: Packet, ports: Iterable[str], refused: Iterable[str]) -> bool:
        """Return whether ``ports`` let a packet through, and remember its connection then.

        The rules of those in ``refused`` admit it only as part of a known connection.
        """
        self._known.now_s = self._clock.now()
        if not all(self._known.knows(port, packet) for port in refused):
            return False
        self._known.add(packet, *ports)
        return True

    def export(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Write the connections of the ports of a VM into ``states``."""
        now_s = self._known.now_s = self._clock.now()
        self._known.forget_idle()
        names = {port.vnic: port.name for port in self._ports(vm)}
        for state in states:
            known = self._known.of_port(names.get(state.vnic, ""))
            for (protocol, low, high), last_s in known.items():
                state.connections.add(
                    protocol=protocol,
                    low=low[0],
                    low_port=low[1],
                    high=high[0],
                    high_port=high[1],
                    idle_s=now_s - last_s,
                )

    def restore(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Replace the connections of the ports of a VM by those in ``states``."""
        now_s, state_of = self._clock.now(), {state.vnic: state for state in states}
        for port in self._ports(vm):
            known = {}
            for each in state_of.get(port.vnic, _NEW).connections:
                ends = (each.low, each.low_port), (each.high, each.high_port)
                known[Connection(Protocol(each.protocol), *ends)] = now_s - each.idle_s
            self._known.restore(port.name, known)
