"""Recorded faults of the hosts in one process that stay up."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Protocol

from cluster.live.network.fault_totals import FaultTotals
from cluster.live.run.fault_registry import WrittenFault
from fusion.chaos.faults.hosts import HOST_EFFECTS, HostControl, total
from fusion.chaos.faults.kinds import FaultKind


class PoweredHosts(HostControl, Protocol):
    """Control of hosts, as the agent offers it; ``powered`` are incarnations by name."""

    @property
    def powered(self) -> Mapping[str, int]: ...


class HostFaults:
    """Applies recorded faults to the hosts that are powered on."""

    def __init__(self, hosts: PoweredHosts) -> None:
        self._hosts = hosts
        self._totals = FaultTotals(self._change)

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults that target hosts of this process, and return them."""
        powered = self._hosts.powered
        ours = [
            each
            for each in in_force
            if each.fault.kind in HOST_EFFECTS
            and any(host in powered for host in each.fault.targets)
        ]
        faults = [each.fault for each in ours]
        targets = {host for fault in faults for host in fault.targets} & powered.keys()
        self._totals.update(
            {
                (kind, host, powered[host] if effect.lost_with_power else 0): amount
                for kind, effect in HOST_EFFECTS.items()
                for host in targets
                if (amount := total(kind, host, faults))
            }
        )
        return ours

    def _change(self, target: tuple[FaultKind, str, int], amount: float) -> None:
        """Change a host, unless it has lost the effect with the power of that incarnation."""
        kind, host, incarnation = target
        effect = HOST_EFFECTS[kind]
        if not effect.lost_with_power or self._hosts.powered.get(host) == incarnation:
            effect.change(self._hosts, host, amount)
