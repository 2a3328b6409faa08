"""Parts of a report beside figures and states: notices, lost storage, frozen VMs and faulty
guests.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from cluster.roles.agent.host.connectivity import Connectivity
from cluster.roles.agent.host.notices import NoticeQueue
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import FreezeCause
from cluster.rpc.v1 import common_pb2, registry_pb2
from cluster.runtime.clock import Clock, calendar_s
from fusion.fleet.guest_faults import FleetGuestFaults
from fusion.settings.guest_faults import GuestFault

#: Of a VM that is frozen for several reasons, the lease is reported: it matters to other hosts.
_CAUSES = (
    (FreezeCause.LEASE, registry_pb2.HOLD_CAUSE_LEASE),
    (FreezeCause.SPACE, registry_pb2.HOLD_CAUSE_SPACE),
    (FreezeCause.MEMORY, registry_pb2.HOLD_CAUSE_MEMORY),
)

_GUEST_FAULTS = {
    fault: common_pb2.GuestFault.Value("GUEST_FAULT_" + fault.symptom.name) for fault in GuestFault
}


def cause_number(causes: FreezeCause) -> registry_pb2.HoldCause.ValueType:
    """Return the message's number for ``causes``, unspecified during a hand-over."""
    if FreezeCause.HAND_OVER in causes:
        return registry_pb2.HOLD_CAUSE_UNSPECIFIED
    return next(
        (number for cause, number in _CAUSES if cause in causes),
        registry_pb2.HOLD_CAUSE_UNSPECIFIED,
    )


#: Number of a VM, and the reason why it is frozen.
type _FrozenVm = tuple[int, registry_pb2.HoldCause.ValueType]


#: Host and number of a VM, and the fault of its guest.
type _FaultyVm = tuple[str, int, common_pb2.GuestFault.ValueType]


class _Details(NamedTuple):
    """Part of a report beside figures and states."""

    notices: list[registry_pb2.Notice]
    missed: list[tuple[str, str]]  # hosts, and arrays that they do not reach
    held: list[_FrozenVm]
    faulty: list[_FaultyVm]
    hogs: dict[int, float]  # bytes per second, by the number of the VM


NO_DETAILS = _Details([], [], [], [], {})


class ReportDetails:
    """Adds the state of copies, arrays and notices to registrations and reports."""

    def __init__(
        self,
        copies: VmCopies,
        guest_faults: FleetGuestFaults,
        notices: NoticeQueue,
        connectivity: Connectivity,
        clock: Clock,
    ) -> None:
        self._copies = copies
        self._guest_faults = guest_faults
        self._notices = notices
        self._connectivity = connectivity
        self._clock = clock
        self._last_details = NO_DETAILS  # as of the last report

    def add_to_registration(self, request: registry_pb2.RegisterRequest) -> None:
        """Add the epoch and the uptime of every VM, and the frozen VMs."""
        hosts = [entry.spec.name for entry in request.hosts]
        rows = list(zip(request.vms.host_row, request.vms.vm_number, strict=True))
        copies = [self._copies.get(hosts[row], number) for row, number in rows]
        request.vms.running_for_s.extend(
            self._copies.running_for_s(hosts[row], number) for row, number in rows
        )
        request.vms.epoch.extend(0 if copy is None else copy.epoch for copy in copies)
        for vm, cause in self._frozen_vms(hosts):
            request.vms.held_vm.append(vm)
            request.vms.held_cause.append(cause)

    def add_to_report(self, request: registry_pb2.ReportRequest, hosts: Collection[str]) -> int:
        """Replace the notices, hosts without storage, frozen VMs and faulty guests in a report of
        ``hosts``.

        Returns a number to pass to ``vrm_answered`` once the report is acknowledged.
        """
        last, notices = self._notices.pending(hosts)
        missed = self._connectivity.missed_arrays(hosts, self._clock.now())
        faulty = self._faulty_vms(hosts)
        hogs = {vm: rate for host, vm, rate in self._guest_faults.hogging() if host in hosts}
        any_details = notices or missed or faulty or hogs or self._copies.frozen()
        if not any_details and self._last_details is NO_DETAILS:  # true of nearly all heartbeats
            return last
        details = (
            _Details(notices, missed, self._frozen_vms(hosts), faulty, hogs)
            if any_details
            else NO_DETAILS
        )
        if details != self._last_details:
            self._last_details, request.since = details, request.sequence
        del request.notices[:], request.storage_less[:], request.missed_array[:]
        del request.vms.held_vm[:], request.vms.held_cause[:]
        del request.vms.faulty_vm[:], request.vms.guest_fault[:], request.vms.faulty_for_s[:]
        request.notices.extend(notices)
        request.storage_less.extend(host for host, _ in missed)
        request.missed_array.extend(array for _, array in missed)
        request.vms.held_vm.extend(vm for vm, _ in details.held)
        request.vms.held_cause.extend(cause for _, cause in details.held)
        for host, vm, fault in faulty:
            request.vms.faulty_vm.append(vm)
            request.vms.guest_fault.append(fault)
            age_s = self._guest_faults.faulty_for_s(host, vm, calendar_s(self._clock))
            request.vms.faulty_for_s.append(age_s)
        request.vms.hogging_vm[:], request.vms.hog_bytes_s[:] = hogs, hogs.values()
        return last

    def vrm_answered(self, last_notice: int = 0, hosts: Collection[str] = ()) -> None:
        """Note that the VRM acknowledged a registration or a report of ``hosts``.

        ``last_notice`` is the result of ``add_to_report``.
        """
        self._connectivity.note_vrm_answer(self._clock.now())
        self._notices.acknowledge(last_notice, hosts)

    def _frozen_vms(self, hosts: Collection[str]) -> list[_FrozenVm]:
        """Return the frozen VMs of ``hosts``, with the reasons."""
        held = [(one, cause_number(one.causes)) for one in self._copies.frozen()]
        return [(one.vm, cause) for one, cause in held if cause and one.host in hosts]

    def _faulty_vms(self, hosts: Collection[str]) -> list[_FaultyVm]:
        """Return the VMs of ``hosts`` whose guests hang or have crashed, and stay so."""
        remaining = self._guest_faults.remaining()
        return [(host, vm, _GUEST_FAULTS[fault]) for host, vm, fault in remaining if host in hosts]
