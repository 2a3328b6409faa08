"""Notices, causes of freezes, faulty guests and missing storage, as reports of hosts state them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.v1 import common_pb2, registry_pb2
from fusion.vms.states import vm_id

_Notice = tuple[int, str, str, float]  # number of a VM, kind, message, time of the host

#: An event has the time of its host as well if that differs by more than this from its own.
SAME_TIME_S = 2.0


@dataclass(eq=False)
class HostNotices:
    """Stores notices as events, and updates frozen VMs, faulty guests and hosts without storage.

    ``missed_arrays`` is called for each host whose access to storage may have changed, with the
    arrays that it does not reach, and ``faulty`` for each VM whose guest hangs or has crashed, with
    the age of that fault.
    """

    core: Core
    _: KW_ONLY
    missed_arrays: Callable[[Host, Sequence[str]], None]
    faulty: Callable[[Vm, float], None]

    def __post_init__(self) -> None:
        # State of the last reports, for comparison; empty for nearly all hosts.
        self._notices: dict[str, frozenset[_Notice]] = {}  # by the first host of a report
        self._newest_report: dict[str, tuple[int, int]] = {}  # session and sequence, by host
        self._held: dict[int, None] = {}  # numbers of VMs
        self._faulty: dict[int, None] = {}  # the same
        self._hogs: dict[int, None] = {}  # the same
        self._without_storage: dict[str, None] = {}  # names of hosts

    def apply(self, hosts: Sequence[Host | None], report: registry_pb2.ReportRequest) -> None:
        """Apply ``report`` for ``hosts``, one per row; ``None`` stands for a row to ignore."""
        if report.notices or self._notices:
            self._add_events(report)
        if report.vms.held_vm or self._held:
            self._update_held(hosts, report.vms)
        if report.vms.faulty_vm or self._faulty:
            self._update_faulty(hosts, report.vms)
        if report.vms.hogging_vm or self._hogs:
            self._update_hogs(hosts, report.vms)
        if report.storage_less or self._without_storage:
            self._update_storage(hosts, report)

    def _add_events(self, report: registry_pb2.ReportRequest) -> None:
        """Add an event for each notice, except those that an unanswered report had already."""
        known = self._admit_notices(report)
        if not known:
            return
        before = self._notices.pop(report.host[0], frozenset())
        received: dict[_Notice, None] = {}
        for notice in report.notices:
            content = notice.vm_number, notice.kind, notice.message, notice.host_time_s
            host = known.get(notice.host)
            if host is None:
                continue
            if content not in before and content not in received:
                self.core.events.emit(
                    Severity.ERROR if notice.severe else Severity.INFO,
                    notice.kind,
                    self._dated(notice),
                    cluster=host.spec.cluster,
                    host=host.name,
                    vm=vm_id(notice.vm_number) if notice.vm_number else "",
                )
            received[content] = None
        if received:
            self._notices[report.host[0]] = frozenset(received)

    def _admit_notices(self, report: registry_pb2.ReportRequest) -> dict[str, Host]:
        """Return the hosts, by name, for which this is the newest report of the present session.

        The answer to a request may have overtaken it. Its states are then old, but no other message
        has its notices, and the host drops them once the report is answered.
        """
        admitted: dict[str, Host] = {}
        for name, session in zip(report.host, report.session, strict=True):
            host = self.core.inventory.known_host(name)
            if host is None or not session or session != host.session:
                continue
            position = session, report.sequence
            if position > self._newest_report.get(name, (0, 0)):
                self._newest_report[name] = position
                admitted[name] = host
        return admitted

    def _dated(self, notice: registry_pb2.Notice) -> str:
        """Return the message, with the time of the host if it was sent late or the clock is off."""
        host_s = notice.host_time_s
        if not notice.HasField("host_time_s") or abs(host_s - self.core.clock.now()) <= SAME_TIME_S:
            return notice.message
        return f"{notice.message} (at {host_s:.3f} s on the host's clock)"

    def _update_held(self, hosts: Sequence[Host | None], rows: registry_pb2.VmRows) -> None:
        cause_of = dict(zip(rows.held_vm, rows.held_cause, strict=False))
        for number in [*self._held, *cause_of]:
            vm = self.core.inventory.vms.get(number)
            if vm is None:
                self._held.pop(number, None)
            elif vm.host is None or vm.host in hosts:
                vm.held = cause_of.get(number, registry_pb2.HOLD_CAUSE_UNSPECIFIED)
                if vm.held:
                    self._held[number] = None
                else:
                    self._held.pop(number, None)

    def _update_faulty(self, hosts: Sequence[Host | None], rows: registry_pb2.VmRows) -> None:
        fault_of = dict(zip(rows.faulty_vm, rows.guest_fault, strict=False))
        age_of = dict(zip(rows.faulty_vm, rows.faulty_for_s, strict=False))
        for number in [*self._faulty, *fault_of]:
            vm = self.core.inventory.vms.get(number)
            if vm is None:
                self._faulty.pop(number, None)
            elif vm.host is None or vm.host in hosts:
                vm.guest_fault = fault_of.get(number, common_pb2.GUEST_FAULT_UNSPECIFIED)
                if vm.guest_fault:
                    self._faulty[number] = None
                    self.faulty(vm, age_of.get(number, 0.0))
                else:
                    self._faulty.pop(number, None)

    def _update_hogs(self, hosts: Sequence[Host | None], rows: registry_pb2.VmRows) -> None:
        rate_of = dict(zip(rows.hogging_vm, rows.hog_bytes_s, strict=False))
        vms = [*filter(None, map(self.core.inventory.vms.get, (*self._hogs, *rate_of)))]
        for vm in vms:
            if vm.host is None or vm.host in hosts:
                vm.hog_bytes_s = rate_of.get(vm.number, 0.0)
        self._hogs = dict.fromkeys(vm.number for vm in vms if vm.hog_bytes_s)

    def _update_storage(
        self, hosts: Sequence[Host | None], report: registry_pb2.ReportRequest
    ) -> None:
        missed: dict[str, list[str]] = {}
        for name, array in zip(report.storage_less, report.missed_array, strict=False):
            missed.setdefault(name, []).append(array)
        for host in hosts:
            if host is not None and (host.name in missed or host.name in self._without_storage):
                if host.name in missed:
                    self._without_storage[host.name] = None
                else:
                    del self._without_storage[host.name]
                self.missed_arrays(host, missed.get(host.name, ()))
