"""Requests of clients for hibernated VMs: they wait for the VM, or wake it."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.inventory.image_orders import WAKE, OrderCause, image_task
from cluster.roles.vrm.inventory.records import Vm
from fusion.errors import Refused
from fusion.settings.hibernation import WakeOnRequest
from fusion.vms.states import VmState

#: Heartbeats after which a request may wake a VM again that has just failed to wake.
PAUSE = 10


class ClientRequests:
    """Wakes VMs whose plans allow it. However many clients ask, a VM wakes once."""

    def __init__(self, core: Core, hibernation: Hibernation) -> None:
        self._clock = core.clock
        self._pause_s = PAUSE * core.interval_s
        self._hibernation = hibernation
        self._asked_s: dict[int, float] = {}  # the last wake by a request, by the number of the VM

    def waits(self, vm: Vm) -> bool:
        """Return whether a request for ``vm`` waits for it: it wakes, or a request may wake it."""
        return bool(vm.image_epoch) and (_is_waking(vm) or self._may_wake(vm))

    def wake(self, vm: Vm) -> None:
        """Wake ``vm`` unless it wakes already.

        Raises ``Refused`` if it stays hibernated: no request may wake it, or no host has room.
        """
        if not vm.image_epoch or _is_waking(vm):
            return
        if not self._may_wake(vm):
            raise Refused(f"VM {vm.title} is hibernated and doesn't wake on requests")
        now_s = self._clock.now()
        if vm.state is not VmState.HIBERNATED or now_s < self._asked_s.get(vm.number, 0.0):
            return  # the request is repeated
        self._hibernation.wake(vm, "", OrderCause.REQUEST)
        self._asked_s[vm.number] = now_s + self._pause_s

    def _may_wake(self, vm: Vm) -> bool:
        match vm.spec.hibernation.wake_on_request:
            case WakeOnRequest.NO:
                return False
            case WakeOnRequest.YES:
                return self._hibernation.last_cause(vm) is not OrderCause.COMMAND
            case WakeOnRequest.ALWAYS:
                return True


def _is_waking(vm: Vm) -> bool:
    task = image_task(vm)
    return task is not None and task.kind == WAKE
