"""Refusal of operators' changes while management is down."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.management.switch import ManagementSwitch
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.request_log.methods import ACCOUNTS, CHANGES
from cluster.rpc.errors import MANAGEMENT_DOWN, Silent, abort_call
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.common_pb2 import GUEST_FAULT_AWAITS_NEEDS
from cluster.rpc.wrapped_server import Behaviour
from fusion.base.reasons import ObstacleKind, blocked_by

#: An export leaves its VM as it is, but is a task that takes a snapshot.
_REFUSED = CHANGES | ACCOUNTS | {"/fusion.v1.VmTransfers/ExportVm"}


@dataclass(eq=False)
class Refusals:
    """Ends changes as unavailable, except for those that bring a VM of the VRM back.

    Real operators do that at the console of a host. Without it, management might never return.
    """

    core: Core
    switch: ManagementSwitch
    placer: Placer

    def guard(self, method: str, behaviour: Behaviour) -> Behaviour:
        """Return the function that answers ``method``."""
        if method not in _REFUSED:
            return behaviour
        name = method.rpartition("/")[2]

        async def answer(request: Any, context: Any) -> Any:
            why = self.switch.update()
            if why and not (self._is_repeated(name, request) or self._is_repair(name, request)):
                text = f"{MANAGEMENT_DOWN}: {why}; {self._remedy()}"
                if not self.switch.faults.reasons():  # it is down because it runs in VMs
                    text = blocked_by(ObstacleKind.SETTING, text)
                await abort_call(context, Silent(text))
            return await behaviour(request, context)

        return answer

    def _is_repeated(self, method: str, request: Any) -> bool:
        """Return whether the request was accepted before, so that a refusal would be untrue."""
        request_id = "" if method == "CancelTask" else getattr(request, "request_id", "")
        return self.core.tasks.of_request(request_id) is not None

    def _is_repair(self, method: str, request: Any) -> bool:
        """Return whether the request can help to bring a VM of the VRM back."""
        if not self.switch.vms.is_none_working():
            return False
        match method:
            case "StartVm" | "StopVm" | "RebootVm" | "ResumeVm" | "WakeVm":
                vm = self.core.inventory.known_vm(request.vm)
                return self._is_of_vrm(vm) or (method == "StopVm" and self._is_in_the_way(vm))
            case "ReconfigureVm":
                vm = self.core.inventory.known_vm(request.vm)
                return self._is_of_vrm(vm) and set(request.mask.paths) == {"boot_needs"}
            case "PowerHost":
                return bool(request.action == vrm_pb2.POWER_ACTION_ON)
            case "LeaveMaintenance":
                return not request.bring_back
        return False

    def _is_of_vrm(self, vm: Vm | None) -> bool:
        """Return whether the VRM runs in ``vm``, or needs it in order to boot."""
        switch = self.switch
        return vm is not None and (switch.runs_vrm(vm) or switch.is_needed_by_vrm(vm))

    def _is_in_the_way(self, vm: Vm | None) -> bool:
        """Return whether ``vm`` holds room that a VM of the VRM needs."""
        return vm is not None and vm.host is not None and vm.host.name in self._full_hosts()

    def _full_hosts(self) -> list[str]:
        """Return the hosts that only lack room for a VM of the VRM, if none of these finds any."""
        vms = self.switch.vms.present()
        if any(vm.host or self.placer.place_as_failover(vm).host for vm in vms):
            return []
        return [host for vm in vms for host in self.placer.possible_if_empty(vm)]

    def _remedy(self) -> str:
        if self.switch.faults.reasons():
            return "try again when that fault is healed"
        if self.switch.vms.any_works():
            return "try again after the takeover"
        if any(vm.guest_fault == GUEST_FAULT_AWAITS_NEEDS for vm in self.switch.vms.present()):
            return (
                "it is waiting for its boot_needs: start those VMs, or set its --boot-needs to none"
            )
        if self._full_hosts():
            return "no host has room for it: power on a host or stop other VMs, then start it"
        return "wait for it to come back, or start it: see 'fusion docs management'"
