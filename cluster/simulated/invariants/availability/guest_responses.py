"""Invariant: faults of guests end as the VRM has it configured."""

from __future__ import annotations

from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.vms.states import vm_id


class GuestResponses(Invariant):
    """Once all has settled, only guests that are to be left stay faulty."""

    name = "on_guest_fault is carried out"

    def finish(self, scene: Scene, report: Report) -> None:
        if scene.facts is None or not scene.settled:
            return
        response_of = {vm.number: vm.spec.on_guest_fault for vm in scene.facts.vms()}
        for process in scene.processes():
            faulty = process.agent.faulty_guests() if process.agent is not None else ()
            for host, number, fault in faulty:
                response = response_of.get(number, GuestFaultResponse.LEAVE)
                if fault.is_monitored and response is not GuestFaultResponse.LEAVE:
                    vm = vm_id(number)
                    text = f"the guest of VM {vm} on {host} {fault.clause}; response: {response}"
                    report(vm, host, text=text)
