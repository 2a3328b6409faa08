"""Stale copies of VMs: hosts still have them, though the VMs belong to other hosts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

import numpy as np

from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.inventory.usage import integers
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.v1 import registry_pb2
from fusion.errors import FusionError


@dataclass(eq=False)
class StaleCopies:
    """Stale copies by host, until the hosts have discarded them.

    Reports about a stale copy are ignored. Each registration of a host has the epochs of all its
    copies, and replaces the host's entries here.
    """

    core: Core
    _: KW_ONLY
    agents: AgentClient

    def __post_init__(self) -> None:
        self._stale: dict[Host, dict[Vm, None]] = {}
        self._scheduled: dict[Host, None] = {}  # one request for all copies marked at this instant

    def is_stale(self, host: Host, vm: Vm) -> bool:
        """Return whether the copy of ``vm`` on ``host`` is stale."""
        return vm in self._stale.get(host, ())

    def mark(self, host: Host, vm: Vm) -> None:
        """Mark the copy of ``vm`` on ``host`` as stale."""
        self._stale.setdefault(host, {})[vm] = None

    def detect(self, hosts: Sequence[Host | None], rows: registry_pb2.VmRows) -> None:
        """Find the stale copies among ``rows`` of a registration of ``hosts``.

        ``None`` stands for a host to ignore.
        """
        for host in hosts:
            if host is not None:
                self._stale.pop(host, None)
        figures = self.core.inventory.vm_figures
        number, epoch = integers(rows.vm_number), integers(rows.epoch)
        known = figures.known(number)
        older = known.copy()
        older[known] &= epoch[known] < figures.epoch[number[known]]
        held = set(rows.held_vm)
        for row in np.flatnonzero(older).tolist():
            host = hosts[rows.host_row[row]]
            if host is not None:
                vm = self.core.inventory.vms[int(number[row])]
                self.mark(host, vm)
                self._add_event(host, vm, held=vm.number in held)

    def _add_event(self, host: Host, vm: Vm, *, held: bool) -> None:
        """Record that ``host`` has a stale copy; one that it has frozen itself does no harm."""
        severity = Severity.INFO if held else Severity.WARNING
        message = f"host {host.name} has a stale copy of VM {vm.title} and must discard it"
        self.core.events.emit_about(vm, severity, "vm.void", message, host=host)

    def discard(self, host: Host) -> None:
        """Have ``host`` discard its stale copies, if it is reachable."""
        if host.reachable and self._stale.get(host) and host not in self._scheduled:
            self._scheduled[host] = None
            self.core.spawn(self._discard(host))

    async def _discard(self, host: Host) -> None:
        del self._scheduled[host]
        vms = list(self._stale.get(host, ()))
        try:
            await self.agents.discard(host, vms)
        except FusionError:
            return  # the host is lost; its next registration has the remaining copies
        left = self._stale.get(host, {})
        for vm in vms:
            left.pop(vm, None)
