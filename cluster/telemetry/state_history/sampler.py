"""Frames from the states that the VRM returns."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import IntEnum

import numpy as np
from numpy.typing import NDArray

from cluster.rpc.v1 import vrm_pb2
from cluster.telemetry.state_history.frames import NO_HOST, Frame, as_load, as_percent
from cluster.telemetry.state_history.states import (
    HOST_DISPLAY_STATES,
    REPORTING,
    VM_DISPLAY_STATES,
    WORKING,
    HostDisplayState,
    VmDisplayState,
)

#: Heartbeat intervals without a report after which a host is shown as silent: one may be late.
PATIENCE = 1.7


def _are(shown: Iterable[IntEnum], all_states: type[IntEnum]) -> NDArray[np.bool_]:
    """Return for each number of ``all_states`` whether it is one of ``shown``."""
    return np.isin(np.arange(len(all_states)), list(shown))


#: Tables by display state, which take a tenth of the time of ``np.isin``.
_REPORT = _are(REPORTING, HostDisplayState)
_USE_CPU = _are((*WORKING, VmDisplayState.BOOTS), VmDisplayState)


class FrameSampler:
    """Takes frames. Each VM has a row of its own, also for some time after it was deleted."""

    def __init__(self, hosts: Sequence[str], interval_s: float) -> None:
        #: Name of each host, by its row. One that was removed keeps it.
        self.hosts = list(hosts)
        self._patience_s = PATIENCE * interval_s
        self._names = 0  # revision that the VRM gave them
        self._order = np.zeros(0, np.int64)  # row of each host of the answer
        self._rows = np.zeros(0, np.int64)  # row of each VM of the answer
        self._row_of: dict[int, int] = {}  # by number of the VM
        self._gone_s: dict[int, float] = {}  # rows of deleted VMs, with the instants
        self._cpu_mhz = np.ones(0)  # of each VM of the answer
        self._abandoned = set[int]()  # rows of VMs that a failure stopped
        self._kept_s = -np.inf
        #: Name and identity of each VM, by its row.
        self.vms: list[tuple[str, int]] = []

    @property
    def names(self) -> int:
        """Revision of the names that it knows, for the next request."""
        return self._names

    def forget_before(self, time_s: float) -> None:
        """Give the rows of VMs that were deleted before ``time_s`` to new ones.

        No frame that is kept shows them any more.
        """
        self._kept_s = time_s

    def take(self, states: vrm_pb2.States) -> tuple[Frame, list[int]]:
        """Return the frame of ``states``, and the rows whose VMs are new or have new names."""
        renamed = self._learn_names(states) if states.names != self._names else []
        hosts, count = len(self._order), len(self.vms)
        shown = HOST_DISPLAY_STATES[np.fromiter(states.host_state, np.int64, hosts)]
        reports_s = np.fromiter(states.last_report_s, np.float64, hosts)
        late = states.now_s - reports_s > self._patience_s
        standby = np.array(states.standby_host, np.int64)
        shown[standby[shown[standby] == HostDisplayState.OFF]] = HostDisplayState.STANDBY
        storage_less = np.array(states.storage_less_host, np.int64)
        shown[storage_less[shown[storage_less] == HostDisplayState.IN_USE]] = (
            HostDisplayState.STORAGE_LESS
        )
        shown[_REPORT[shown] & late] = HostDisplayState.SILENT
        capacity_mhz = np.maximum(np.fromiter(states.cpu_capacity_mhz, np.float64, hosts), 1.0)
        share = np.fromiter(states.cpu_used_mhz, np.float64, hosts) / capacity_mhz
        wanted = np.fromiter(states.cpu_demand_mhz, np.float64, hosts) / capacity_mhz
        unknown = ~_REPORT[shown]
        share[unknown] = wanted[unknown] = 0.0
        vm_shown, vm_load = np.full(count, VmDisplayState.GONE, np.uint8), np.zeros(count, np.uint8)
        vm_host = np.full(count, NO_HOST, np.uint16)
        vm_host[self._rows], vm_shown[self._rows], vm_load[self._rows] = self._vms(states, shown)
        # Only now, since the state of a host decides that of its VMs.
        shown[np.array(states.no_quorum_host, np.int64)] = HostDisplayState.NO_QUORUM
        return Frame(
            states.now_s,
            self._by_row(shown, HostDisplayState.ABSENT),
            self._by_row(as_load(share)),
            vm_host,
            vm_shown,
            vm_load,
            self._by_row(as_percent(wanted)),
        ).with_down(self._rows[states.down_vm]), renamed

    def _by_row(self, column: NDArray[np.uint8], absent: int = 0) -> NDArray[np.uint8]:
        ordered = np.full(len(self.hosts), absent, np.uint8)
        ordered[self._order] = column
        return ordered

    def _vms(
        self, states: vrm_pb2.States, hosts: NDArray[np.uint8]
    ) -> tuple[NDArray[np.int64], NDArray[np.uint8], NDArray[np.uint8]]:
        """Return the host rows, display states and loads of the VMs of ``states``."""
        count = len(self._rows)
        shown = VM_DISPLAY_STATES[np.fromiter(states.vm_state, np.int64, count)]
        host = np.fromiter(states.host_row, np.int64, count)
        placed = host >= 0
        there = np.where(placed, hosts[host], HostDisplayState.IN_USE)
        # Its host was given up, and it is about to get another one.
        shown[(shown == VmDisplayState.SILENT) & (there == HostDisplayState.FAILED)] = (
            VmDisplayState.WAITS
        )
        # The guest of a VM that waits on a host in use has crashed, and is started again there.
        shown[placed & (shown == VmDisplayState.WAITS) & _REPORT[there]] = VmDisplayState.BOOTS
        shown[~placed & (shown == VmDisplayState.BOOTS)] = VmDisplayState.WAITS
        shown[np.array(states.waiting_vm, np.int64)] = VmDisplayState.WAITS
        protected = np.array(states.protected_vm, np.int64)
        shown[protected[shown[protected] == VmDisplayState.RUNS]] = VmDisplayState.PROTECTED
        shown[np.array(states.frozen_vm, np.int64)] = VmDisplayState.FROZEN
        shown[np.array(states.elsewhere_vm, np.int64)] = VmDisplayState.ELSEWHERE
        self._mark_abandoned(states, shown)
        load = as_load(np.fromiter(states.vm_cpu_used_mhz, np.float64, count) / self._cpu_mhz)
        load[~_USE_CPU[shown]] = 0
        return np.where(placed, self._order[host], NO_HOST), shown, load

    def _mark_abandoned(self, states: vrm_pb2.States, shown: NDArray[np.uint8]) -> None:
        """Tell VMs that a failure stopped from others; a VRM that started again does not know."""
        self._abandoned.update(self._rows[[*states.abandoned_vm, *states.down_vm]].tolist())
        if self._abandoned:
            left = np.isin(self._rows, list(self._abandoned)) & (shown == VmDisplayState.OFF)
            shown[left] = VmDisplayState.ABANDONED
            self._abandoned = set(self._rows[left].tolist())

    def _learn_names(self, states: vrm_pb2.States) -> list[int]:
        self._names = states.names
        self.hosts = list(dict.fromkeys([*self.hosts, *states.host]))
        row_of = {name: row for row, name in enumerate(self.hosts)}
        self._order = np.array([row_of[name] for name in states.host], np.int64)
        self._cpu_mhz = np.maximum(np.fromiter(states.vm_cpu_mhz, np.float64), 1.0)
        here, renamed = set(states.vm_number), list[int]()
        free = [row for row, gone_s in self._gone_s.items() if gone_s < self._kept_s]
        for number in [number for number in self._row_of if number not in here]:
            self._gone_s[self._row_of.pop(number)] = states.now_s
        for name, number in zip(states.vm, states.vm_number, strict=True):
            row = self._row_of.get(number)
            if row is None:
                row = self._row_of[number] = free.pop() if free else len(self.vms)
                self._gone_s.pop(row, None)
                if row == len(self.vms):
                    self.vms.append(("", 0))
            if self.vms[row] != (name, number):
                self.vms[row] = name, number
                renamed.append(row)
        self._rows = np.fromiter((self._row_of[number] for number in states.vm_number), np.int64)
        return renamed
