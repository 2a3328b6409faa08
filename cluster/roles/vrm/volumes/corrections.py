"""Correction of hosts that have other volumes, sizes or limits than those stored."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from cluster.roles.vrm.agents.client import AgentUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.volumes.audit_clients import AuditHosts, HostCopy
from fusion.spec import VmSpec
from fusion.storage.volume_audit import Difference, digest, on_host
from fusion.vms.states import TRANSIENT, VmState

#: Kind of event.
CORRECTED = "volume.corrected"

#: Heartbeat intervals for which the digest of a host has to differ before the host is asked. Most
#: differences are changes that the next report has.
PATIENCE = 2


class Steady(NamedTuple):
    """VM while no change of it is under way."""

    host: Host | None
    epoch: int
    spec: VmSpec


def steady(core: Core, vm: Vm) -> Steady | None:
    """Return the state of a VM, or ``None`` while its volumes or its place may change."""
    changing = (
        vm.state in TRANSIENT
        or vm.state is VmState.CREATING
        or vm.operation is not None
        or vm.holds.tasks
        or vm.moving_arrays
        or vm.being_fenced
        or vm.failing_over
        or vm.recovering
        or vm.deleted
        or core.migrations.active(vm) is not None
    )
    return None if changing else Steady(vm.host, vm.epoch, vm.spec)


def stayed(core: Core, vm: Vm, before: Steady | None) -> bool:
    """Return whether a VM has been steady since ``before``.

    Each change replaces its specification, also one that undoes another.
    """
    return before is not None and before.spec is vm.spec and before == steady(core, vm)


def differences(vm: Vm, copy: HostCopy | None) -> list[Difference]:
    """Return the differences of the copy that the host of a steady VM has listed.

    Reports, not audits, deal with copies that are missing or stale.
    """
    if copy is None or copy.epoch < vm.epoch:
        return []
    return list(on_host(vm.number, vm.spec.volumes, copy.volumes))


@dataclass(eq=False)
class VolumeCorrections:
    """Compares the digest of a host whenever that or its VMs have changed, and only then."""

    core: Core
    hosts: AuditHosts

    def __post_init__(self) -> None:
        self._reported: dict[Host, int] = {}
        self._doubted: dict[Host, int] = {}  # and the checks at which its digest differed
        self._asked: set[Host] = set()
        self._watching = False
        #: Corrections since the start of the VRM, by aspect.
        self.total = Counter[str]()
        hooks = self.core.hooks
        hooks.volumes_reported.follow(self.note_report)
        hooks.vms_specified.follow(self._note_changes)
        hooks.vm_placed.follow(lambda vm: self._note_changes([vm]))

    def note_report(self, host: Host, reported: int) -> None:
        if self._reported.get(host) != reported:
            self._reported[host] = reported
            self._doubt(host)

    def _note_changes(self, vms: Sequence[Vm]) -> None:
        for vm in vms:
            if vm.host is not None and vm.host in self._reported:
                self._doubt(vm.host)

    def _doubt(self, host: Host) -> None:
        self._doubted.setdefault(host, 0)
        if not self._watching:
            self._watching = True
            self.core.spawn(self._watch())

    async def _watch(self) -> None:
        """Check doubted hosts once in an interval, until there are none."""
        while self._doubted:
            await self.core.clock.sleep(self.core.interval_s)
            for host in list(self._doubted):
                self._check(host)
        self._watching = False

    def _check(self, host: Host) -> None:
        if not host.reachable:  # its first report after that counts as a change
            del self._doubted[host], self._reported[host]
            return
        vms, reported = self.core.inventory.vms_on(host), self._reported[host]
        if reported == _digest(vms):
            del self._doubted[host]
        elif reported != _digest(vm for vm in vms if steady(self.core, vm)):
            self._doubted[host] += 1
            if self._doubted[host] >= PATIENCE and host not in self._asked:
                self._doubted[host] = 0
                self._asked.add(host)
                self.core.spawn(self._correct(host))

    async def _correct(self, host: Host) -> None:
        """Restore the volumes of the VMs that were steady from before the question until now."""
        before = {vm: steady(self.core, vm) for vm in self.core.inventory.vms_on(host)}
        try:
            copies = await self.hosts.copies(host) if any(before.values()) else {}
        except AgentUnavailable:
            copies = {}
        for vm, state in before.items():
            if stayed(self.core, vm, state) and host.reachable:
                found = differences(vm, copies.get(vm.number))
                if found and await self.hosts.restore(host, vm, copies[vm.number]):
                    self._report(host, vm, found)
        self._asked.remove(host)

    def _report(self, host: Host, vm: Vm, found: Sequence[Difference]) -> None:
        self.total.update(each.aspect for each in found)
        for each in found:
            text = (
                f"VM {vm.title}: restored the {each.aspect} of volume {each.volume} on "
                f"{host.name} to {each.stored}; the host had {each.found}"
            )
            self.core.events.emit_about(vm, Severity.WARNING, CORRECTED, text, host=host)


def _digest(vms: Iterable[Vm]) -> int:
    return digest((vm.number, vm.spec.volumes) for vm in vms)
