"""Ports of VMs that work only some time after the VMs have started or arrived."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.roles.agent.networks.parts import NetworkContext
from cluster.rpc.v1 import network_pb2 as pb


class LatePorts:
    """Delays by host. VMs that run when a delay begins keep their ports."""

    def __init__(self, context: NetworkContext) -> None:
        self._context = context
        self._switches = context.switches
        self._delays_s: Mapping[str, float] = {}
        self._pending: dict[int, tuple[str, float]] = {}  # by VM: its host, and when it arrived

    def set_delays(self, delays_s: Mapping[str, float]) -> None:
        """Replace all delays. Ports on hosts that have none any more work at once."""
        if delays_s and self not in self._switches.states:
            self._switches.states.append(self)
        self._delays_s = delays_s
        for vm, (host, _) in list(self._pending.items()):
            if host not in delays_s:
                self._activate(vm)

    # Interface ``PortStates``: a VM starts or arrives when its ports are restored

    def export(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Write nothing: ports that wait do so on the next host as well, if that has a delay."""

    def restore(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Let the ports of a VM wait, if its host has a delay."""
        host = next((port.host for port in self._switches.ports(vm)), "")
        delay_s = self._delays_s.get(host)
        if delay_s is None:
            if vm in self._pending:  # it waited elsewhere
                self._activate(vm)
            return
        arrival = host, self._context.clock.now()
        self._pending[vm] = arrival
        self._switches.set_active(vm, active=False)
        self._context.background.start(
            "activating ports", self._wait(vm, arrival, delay_s), host=host
        )

    async def _wait(self, vm: int, arrival: tuple[str, float], delay_s: float) -> None:
        await self._context.clock.sleep(delay_s)
        if self._pending.get(vm) == arrival:
            self._activate(vm)

    def _activate(self, vm: int) -> None:
        del self._pending[vm]
        self._switches.set_active(vm, active=True)
