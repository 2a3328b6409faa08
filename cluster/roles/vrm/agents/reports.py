"""Application of registrations and reports to the inventory, column by column."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

import numpy as np

from cluster.roles.vrm.agents.stale_copies import StaleCopies
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.columns import NOWHERE
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.inventory.usage import Reporters, integers
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.columns import check_numbers
from cluster.rpc.enumerations import VM_STATE_OF, VM_STATES
from cluster.rpc.figures import FIGURE_BYTES
from cluster.rpc.v1 import registry_pb2
from fusion.arrays import Bools, Ints, every, places, same
from fusion.errors import InvalidInput
from fusion.hosts.states import HostState
from fusion.policy.availability.detector import Detector
from fusion.vms.states import ON_HOST, TRANSIENT, VmState

_ON_HOST = np.zeros(max(VM_STATES.values()) + 1, dtype=np.bool_)
_ON_HOST[[VM_STATES[state] for state in ON_HOST]] = True

_CONNECTED = (HostState.NORMAL, HostState.MAINTENANCE)

#: Share of a heartbeat interval within which the reports arrive that a cut link has held back.
_TOGETHER = 0.5


@dataclass(slots=True, eq=False)
class _CachedReport:
    """A report that was applied for all its hosts, and that matches the inventory.

    An identical next one needs no comparison: one of the same session with the same ``since``,
    while no host has a new revision. ``figures_since`` belongs to the figures that were last
    applied. ``connected`` marks the hosts whose heartbeats count for the lateness.
    """

    session: int  # of its first host
    since: int
    figures_since: int
    hosts: tuple[tuple[Host, int], ...]  # and their revisions
    connected: tuple[bool, ...]
    reporters: Reporters


class ReportedVms(NamedTuple):
    """VMs of a message: the rows of its hosts; then number, row of the host and state by VM."""

    rows: Ints
    number: Ints
    on: Ints
    state: Ints


@dataclass(eq=False)
class Reports:
    """Updates the inventory from registrations and reports."""

    core: Core
    _: KW_ONLY
    detector: Detector
    copies: StaleCopies
    halted: Callable[[Host, Vm, float], None]

    def __post_init__(self) -> None:
        self._cached: dict[str, _CachedReport] = {}  # by the first host of the report
        self._strays: set[tuple[int, int]] = set()  # (host row, VM number) that were reported
        self._last_gaps: dict[int, tuple[float, float]] = {}  # between reports, by host row

    def apply_repeated(self, report: registry_pb2.ReportRequest) -> list[float] | None:
        """Apply a report that differs from the last one of its hosts by its figures alone.

        Nearly all reports do, so this path has only what every heartbeat needs. Returns the same as
        ``apply_hosts``; ``None`` for any other report, which has no effect.
        """
        names = report.host
        cached = self._cached.get(names[0]) if names else None
        if cached is None or cached.since != report.since or report.session[:1] != [cached.session]:
            return None
        reporters, figures_since = cached.reporters, report.figures_since
        others = not figures_since or figures_since != cached.figures_since
        if others:
            hosts, vms = len(reporters.rows), len(reporters.numbers)
            if not (_has_host_figures(report, hosts) and _has_vm_figures(report.vms, vms)):
                return None
        sequence = report.sequence
        for host, revision in cached.hosts:
            if host.revision != revision or host.sequence >= sequence:
                return None
        for host, _ in cached.hosts:
            host.sequence = sequence
        if others:
            self.core.inventory.usage.apply_report(reporters, report)
            cached.figures_since = figures_since
        return self._heartbeats(reporters.rows, cached.connected)

    def cache(
        self, taken: Sequence[Host | None], vms: ReportedVms, report: registry_pb2.ReportRequest
    ) -> None:
        """Cache a report that was applied for all its hosts, for the comparison with the next one.

        ``taken`` has ``None`` for a host for which it was ignored.
        """
        hosts = [host for host in taken if host is not None]
        if hosts and len(hosts) == len(taken) and report.since and self._matches_inventory(vms):
            self._cached[hosts[0].name] = _CachedReport(
                session=report.session[0],
                since=report.since,
                figures_since=report.figures_since,
                hosts=tuple((host, host.revision) for host in hosts),
                connected=tuple(host.state in _CONNECTED for host in hosts),
                reporters=Reporters(vms.rows.tolist(), vms.number),
            )

    def apply_hosts(
        self, hosts: Sequence[Host | None], message: registry_pb2.ReportRequest
    ) -> list[float]:
        """Apply the figures of ``hosts``, one per row; ``None`` stands for a row to ignore.

        Returns the time since the last report of each connected host.
        """
        which = integers([place for place, host in enumerate(hosts) if host is not None])
        found = [host for host in hosts if host is not None]
        rows = [host.row for host in found]
        self.core.inventory.usage.take_hosts(rows, which, message)
        return self._heartbeats(rows, [host.state in _CONNECTED for host in found])

    def note_registration(self, host: Host) -> None:
        """Count a registration as a report."""
        last_s, now_s = self.core.inventory.last_report_s(host), self.core.clock.now()
        self.core.inventory.host_figures.last_report_s[host.row] = now_s
        if 0 <= last_s < now_s - _TOGETHER * self.core.interval_s:
            self._last_gaps[host.row] = last_s, now_s

    def _heartbeats(self, rows: Sequence[int], connected: Sequence[bool]) -> list[float]:
        """Record heartbeats; return the time since the last one of each connected host."""
        last_report_s, now_s = self.core.inventory.host_figures.last_report_s, self.core.clock.now()
        gaps_s, together_s = [], _TOGETHER * self.core.interval_s
        for row, counts in zip(rows, connected, strict=True):
            last_s = last_report_s.item(row)
            last_report_s[row] = now_s
            if not counts and row in self._last_gaps:  # the report completes a registration
                self._last_gaps[row] = self._last_gaps[row][0], now_s
            elif 0 <= last_s < now_s - together_s:
                self._last_gaps[row] = last_s, now_s
            if counts and last_s >= 0:
                gaps_s.append(now_s - last_s)
        self.detector.record_heartbeat(rows[0] if len(rows) == 1 else integers(rows), now_s)
        return gaps_s

    def apply_vms(
        self,
        hosts: Sequence[Host | None],
        message: registry_pb2.VmRows,
        *,
        incomplete: Collection[Host] = (),
    ) -> ReportedVms:
        """Apply figures and states of VMs. A VM that its host does not list has stopped.

        ``hosts`` has one host per row; ``None`` stands for a row to ignore. A host in
        ``incomplete`` may have VMs that it does not list yet: those become unknown.
        """
        rows = np.array([NOWHERE if host is None else host.row for host in hosts], dtype=np.int64)
        number, state = integers(message.vm_number), integers(message.state)
        reported = ReportedVms(rows, number, rows[integers(message.host_row)], state)
        if None not in hosts and self._matches_inventory(reported):
            self.core.inventory.usage.take_vms(number, slice(None), message)
        else:
            mentioned = self._apply_states(number, reported.on, state, message)
            for missing in self._missing(rows, mentioned).tolist():
                vm = self.core.inventory.vms[missing]
                assert vm.host is not None
                ended = VmState.UNKNOWN if vm.host in incomplete else VmState.STOPPED
                self._apply_vm(vm, vm.host, ended)
        return reported

    def apply_uptimes(self, hosts: Sequence[Host | None], message: registry_pb2.VmRows) -> None:
        """Store since when VMs have been running, from a registration of ``hosts``."""
        now_s = self.core.clock.now()
        for number, row, running_for_s in zip(
            message.vm_number, message.host_row, message.running_for_s, strict=False
        ):
            vm = self.core.inventory.vms.get(number)
            if running_for_s >= 0 and vm is not None and vm.host is hosts[row]:
                vm.ran_s = now_s - running_for_s

    def _matches_inventory(self, reported: ReportedVms) -> bool:
        """Return whether hosts and states of all reported VMs match the inventory: nearly always.

        If each reported VM matches and the hosts hold as many VMs, none is missing.
        """
        figures, number = self.core.inventory.vm_figures, reported.number
        if len(number) != sum(self.core.inventory.host_figures.vms[reported.rows].tolist()):
            return False
        try:
            where, state = figures.host_row[number], figures.state[number]
        except IndexError:  # a number that was never assigned
            return False
        return same(where, reported.on) and every(state == reported.state)

    def _apply_states(
        self, number: Ints, on: Ints, state: Ints, message: registry_pb2.VmRows
    ) -> Ints:
        """Apply states of VMs; return those that are on the host that reported them."""
        figures = self.core.inventory.vm_figures
        known = (on != NOWHERE) & figures.known(number)
        self._report_strays(number, on, state, ~known & (on != NOWHERE))
        held = known.copy()
        held[known] &= figures.host_row[number[known]] == on[known]

        where = number[held]
        self.core.inventory.usage.take_vms(where, held, message)

        differs = known & ~held
        differs[held] |= figures.state[where] != state[held]
        for row in places(differs).tolist():
            vm = self.core.inventory.vms[int(number[row])]
            host = self.core.inventory.hosts[int(on[row])]
            self._apply_vm(vm, host, VM_STATE_OF.get(int(state[row]), VmState.UNKNOWN))
        held[known] = figures.host_row[number[known]] == on[known]  # including those just adopted
        mentioned: Ints = number[held]
        return mentioned

    def _missing(self, rows: Ints, mentioned: Ints) -> Ints:
        """Return the VMs that the inventory has on ``rows``, except those ``mentioned``."""
        figures = self.core.inventory.vm_figures
        reporting = np.zeros(len(self.core.inventory.hosts) + 1, dtype=np.bool_)
        reporting[rows[rows != NOWHERE]] = True  # the last stays False: VMs without a host
        expected = reporting[figures.host_row] & _ON_HOST[figures.state]
        expected[mentioned] = False
        return places(expected)

    def _apply_vm(self, vm: Vm, host: Host, state: VmState) -> None:
        if vm.being_fenced or vm.awaits_resume or self.copies.is_stale(host, vm):
            return  # the copy is stale
        if vm.pair is not None and vm.pair.decides(host, state, self._earlier_report_s(host)):
            return
        if vm.host is host:
            if not self.core.operations.has_unanswered_request(vm):
                self._apply_state(vm, host, state)
        elif state not in ON_HOST or self.core.operations.has_unanswered_request(vm):
            return  # a late report of an instance that has ended
        elif vm.host is None:
            if not vm.failing_over:
                self._adopt(vm, host, state)
        else:
            self._report_second_copy(vm, vm.host, host)

    def handle_host_restart(self, host: Host) -> None:
        """Stop all VMs that ``host`` had: its new incarnation has none of them."""
        for vm in self.core.inventory.vms_on(host):
            if vm.pair is not None:
                vm.pair.changed.notify()  # its standby may continue it
            elif not (vm.being_fenced or vm.awaits_resume or self.core.migrations.active(vm)):
                vm.recovering = False  # its failover decides, as for a host that is found dead
                self._apply_state(vm, host, VmState.STOPPED)

    def _apply_state(self, vm: Vm, host: Host, state: VmState) -> None:
        lasting = vm.state not in TRANSIENT and not vm.recovering
        is_unexpected = lasting and vm.operation is None and not vm.spec.belongs_to_host
        if is_unexpected and state is VmState.STOPPED:
            doubted = vm.state is VmState.UNKNOWN
            why = "it stopped while its state was unknown" if doubted else "it stopped unexpectedly"
            message = f"VM {vm.title} is no longer on {host.name}: {why}"
            self.core.events.emit_about(vm, Severity.WARNING, "vm.halted", message, host=host)
        last_seen_s = self._earlier_report_s(host)
        self.core.operations.observe(vm, state)
        if state is VmState.STOPPED and not self.core.operations.starting(vm):
            self.halted(host, vm, last_seen_s)

    def _earlier_report_s(self, host: Host) -> float:
        """Return the instant of the last report before those that have just arrived.

        The report that lacks a VM is no sign of its life.
        """
        gap = self._last_gaps.get(host.row)
        if gap and self.core.clock.now() - gap[1] <= _TOGETHER * self.core.interval_s:
            return self.core.inventory.suspensions.arrived_s(gap[0])
        return self.core.inventory.last_seen_s(host)

    def _adopt(self, vm: Vm, host: Host, state: VmState) -> None:
        self.core.inventory.assignments.adopt(vm, host)
        self.core.operations.observe(vm, state)
        message = f"VM {vm.title} is {state} on {host.name}, though it was recorded as stopped"
        self.core.events.emit_about(vm, Severity.WARNING, "vm.found", message, host=host)

    def _report_second_copy(self, vm: Vm, owner: Host, host: Host) -> None:
        if (host.row, vm.number) not in self._strays:
            self._strays.add((host.row, vm.number))
            message = f"VM {vm.title} belongs on {owner.name}, but is also on {host.name}"
            self.core.events.emit_about(vm, Severity.ERROR, "vm.elsewhere", message, host=host)

    def _report_strays(self, number: Ints, on: Ints, state: Ints, strays: Bools) -> None:
        for row in places(strays).tolist():
            stray = int(on[row]), int(number[row])
            if stray in self._strays or VM_STATE_OF.get(int(state[row])) not in ON_HOST:
                continue
            self._strays.add(stray)
            host = self.core.inventory.hosts[stray[0]]
            message = f"host {host.name} has VM number {stray[1]}, which is not in the inventory"
            self.core.events.emit_about(host, Severity.ERROR, "vm.stray", message)


def check_report(report: registry_pb2.ReportRequest) -> None:
    """Raise ``InvalidInput`` if the columns of ``report`` contradict each other."""
    hosts = len(report.host)
    if not (
        len(report.incarnation) == hosts
        and len(report.session) == hosts
        and _has_host_figures(report, hosts)
    ):
        raise InvalidInput("report: the host columns differ in length")
    check_numbers("memory_used_bytes", report.memory_used_bytes)
    check_columns(hosts, report.vms)


def check_columns(hosts: int, rows: registry_pb2.VmRows) -> None:
    """Raise ``InvalidInput`` if ``rows`` are no rows of VMs on ``hosts`` hosts."""
    vms, host_row = len(rows.vm_number), rows.host_row
    if not (
        len(host_row) == vms
        and len(rows.state) == vms
        and len(rows.epoch) in (0, vms)
        and len(rows.running_for_s) in (0, vms)
        and _has_vm_figures(rows, vms)
    ):
        raise InvalidInput("vms: the columns differ in length")
    check_numbers("vms.epoch", rows.epoch)
    if vms and (state := max(rows.state)) >= len(_ON_HOST):
        raise InvalidInput(f"vms.state: unknown state {state}")
    if vms and (most := max(host_row)) >= hosts:
        raise InvalidInput(f"vms.host_row: row {most} is out of range for {hosts} hosts")


def _has_host_figures(report: registry_pb2.ReportRequest, hosts: int) -> bool:
    return (
        len(report.figures) == 2 * FIGURE_BYTES * hosts and len(report.memory_used_bytes) == hosts
    )


def _has_vm_figures(rows: registry_pb2.VmRows, vms: int) -> bool:
    return len(rows.figures) == 3 * FIGURE_BYTES * vms
