"""Hosts that a fault has stopped: they are shown so before the VRM can report it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from cluster.telemetry.state_history.frames import Frame
from cluster.telemetry.state_history.states import (
    NOT_ON_HOST,
    REPORTING,
    HostDisplayState,
    VmDisplayState,
)
from fusion.chaos.faults.kinds import Extent, FaultKind, PartyRole, spec_of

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
    hosts = [row for row in rows if frame.host_state[row] in REPORTING]
    if not hosts:
        return frame
    host_states, host_load = frame.host_state.copy(), frame.host_load.copy()
    host_states[hosts], host_load[hosts] = HostDisplayState.SILENT, 0
    lost = np.isin(frame.vm_host, hosts) & np.isin(
        frame.vm_state, (VmDisplayState.RUNS, VmDisplayState.MOVES, VmDisplayState.UNREACHABLE)
    )
    vm_states = np.where(lost, np.uint8(VmDisplayState.SILENT), frame.vm_state)
    vm_load = np.where(lost, np.uint8(0), frame.vm_load)
    return replace(
        frame, host_state=host_states, host_load=host_load, vm_state=vm_states, vm_load=vm_load
    )


class SitePower:
    """Shows the loss of a whole site, which its VRM cannot report: it has no power either."""

    def __init__(self, site: str) -> None:
        self._site = site
        self._losses: set[str] = set()  # keys of the faults that last
        self._was_lost = False

    def shown(self, frame: Frame, faults: Mapping[str, Mapping[str, Any]]) -> Frame:
        """Return ``frame`` as the site is. ``faults`` are the rows that have changed."""
        for key, fault in faults.items():
            if spec_of(fault["kind"]).extent is Extent.SITE and self._site in fault["targets"]:
                (self._losses.add if fault["ended"] is None else self._losses.discard)(key)
        # Until the VRM answers again, the frame is still the one from before the loss.
        self._was_lost = frame.gap and (self._was_lost or bool(self._losses))
        if not self._was_lost:
            return frame
        hosts = HostDisplayState.FAILED if self._losses else HostDisplayState.BOOTS
        stays = np.isin(frame.vm_state, (*NOT_ON_HOST, VmDisplayState.ABANDONED))
        return replace(
            frame,
            host_state=np.full_like(frame.host_state, hosts),
            host_load=np.zeros_like(frame.host_load),
            host_demand=np.zeros_like(frame.host_demand),
            vm_state=np.where(stays, frame.vm_state, np.uint8(VmDisplayState.SILENT)),
            vm_load=np.zeros_like(frame.vm_load),
        )
