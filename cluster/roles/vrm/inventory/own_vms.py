"""The VMs that stop with each host, and the room that is kept for their return."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from cluster.roles.vrm.inventory.assignments import VmAssignments
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from fusion.policy.availability.restart_plan import stops_with_host
from fusion.spec import Manager, VmSpec


class OwnVms:
    """A VM that ``awaits_host`` keeps its room, or waiting failovers would take that first."""

    def __init__(
        self,
        hooks: Hooks,
        assignments: VmAssignments,
        manager: Manager,
        host_named: Callable[[str], Host],
    ) -> None:
        self._assignments = assignments
        self._manager = manager
        self._host_named = host_named
        self._by_host: dict[str, dict[Vm, None]] = {}
        #: The specification for which each VM has room kept.
        self._kept: dict[Vm, VmSpec] = {}
        hooks.vms_specified.follow(self.add)
        for event in (hooks.vm_placed, hooks.vm_desired, hooks.vm_deleted):
            event.follow(self._update)

    def of(self, host: Host) -> list[Vm]:
        """Return the VMs that stop with ``host``, in any state."""
        return list(self._by_host.get(host.name, ()))

    def wanted_on(self, host: Host) -> list[VmSpec]:
        """Return those that run whenever ``host`` is in use."""
        return [vm.spec for vm in self.of(host) if vm.desired is Desired.RUNNING]

    def add(self, vms: Iterable[Vm]) -> None:
        for vm in vms:
            self._update(vm)

    def _update(self, vm: Vm) -> None:
        was_own = vm.stops_with_host
        vm.stops_with_host = stops_with_host(vm.spec, self._manager)
        if not (was_own or vm.stops_with_host):
            return
        if kept := self._kept.pop(vm, None):
            self._assignments.drop_expected(vm, self._host_named(kept.pinned_to), kept)
        own = self._by_host.setdefault(vm.spec.pinned_to, {})
        if was_own and (vm.deleted or vm not in own):  # an operator may have changed its pin
            for vms in self._by_host.values():
                vms.pop(vm, None)
        if vm.stops_with_host and not vm.deleted:
            own[vm] = None
        if vm.awaits_host:
            self._kept[vm] = vm.spec
            self._assignments.expect(vm, self._host_named(vm.spec.pinned_to))
