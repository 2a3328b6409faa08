"""Hosts that stopped just now: they are silent before the VRM can miss their reports."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from cluster.telemetry.state_history.frames import Frame
from cluster.telemetry.state_history.states import REPORTING, HostDisplayState, VmDisplayState
from fusion.chaos.faults.kinds import FaultKind, PartyRole

#: Kinds of faults that stop a host at once.
STOPPING = frozenset(
    kind.value
    for kind in FaultKind
    if kind.spec.stops_target and PartyRole.HOST in kind.spec.targets and kind.spec.has_duration
)


def stopped_by(faults: Iterable[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the targets of faults that stop hosts. ``faults`` are rows of that table."""
    for fault in faults:
        if fault["kind"] in STOPPING and fault["ended"] is None:
            yield from fault["targets"]


def silenced(frame: Frame, row_of: Mapping[str, int], stopped: Iterable[str]) -> Frame:
    """Return ``frame`` with the hosts ``stopped`` silent, and their VMs with them."""
    rows = [row_of[name] for name in set(stopped) if name in row_of]
    hosts = [row for row in rows if frame.host_look[row] in REPORTING]
    if not hosts:
        return frame
    host_states, host_load = frame.host_look.copy(), frame.host_load.copy()
    host_states[hosts], host_load[hosts] = HostDisplayState.SILENT, 0
    lost = np.isin(frame.vm_host, hosts) & np.isin(
        frame.vm_look, (VmDisplayState.RUNS, VmDisplayState.MOVES)
    )
    vm_states = np.where(lost, np.uint8(VmDisplayState.SILENT), frame.vm_look)
    vm_load = np.where(lost, np.uint8(0), frame.vm_load)
    return replace(
        frame, host_look=host_states, host_load=host_load, vm_look=vm_states, vm_load=vm_load
    )
