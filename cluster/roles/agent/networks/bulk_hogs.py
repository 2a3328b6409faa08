"""Guests that faults make send data to clients."""

from __future__ import annotations

from collections.abc import Collection

from cluster.roles.agent.networks.bulk_ports import port_key
from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.ports import ELSEWHERE, Flow


class BulkHogs:
    """Flows without a receiver that limits them, by VM. Each has the negative number of its VM."""

    def __init__(self, traffic: BulkTraffic) -> None:
        self._traffic = traffic
        self._rates_bps: dict[int, float] = {}
        self._running: dict[int, float] = {}

    def __bool__(self) -> bool:
        """Return whether there is anything to update."""
        return bool(self._rates_bps or self._running)

    def set_rate(self, vm: int, rate_bps: float) -> None:
        """Set the rate at which a guest sends, 0 to end it."""
        self._rates_bps.pop(vm, None)
        if rate_bps:
            self._rates_bps[vm] = rate_bps

    def update(self, working: Collection[int]) -> None:
        """Let guests send while they are ``working``."""
        wanted = {vm: rate for vm, rate in self._rates_bps.items() if vm in working}
        for vm in [vm for vm, rate in self._running.items() if wanted.get(vm) != rate]:
            self.stop_at(vm)
        for vm, rate_bps in wanted.items():
            if vm not in self._running:
                self._traffic.start(-vm, Flow(port_key(vm), ELSEWHERE, rate_bps))
                self._running[vm] = rate_bps

    def stop_at(self, vm: int) -> None:
        """Stop the flow of a VM whose port is about to be replaced, until the next update."""
        if self._running.pop(vm, None) is not None:
            self._traffic.stop(-vm)
