"""Frames: all hosts and VMs at one instant, in columns of a byte or two.

A frame is stored as its difference from the one before. What does not change is zero then, and
takes hardly any room once it is deflated. All numbers are little-endian.

| bytes | |
|---|---|
| 8 | emulated seconds, a double |
| 4 | number of VMs |
| 1 | 1: the VRM does not answer, and the columns are those of the frame before |
| 3 | number of hosts that have rows after those of the first frame, since they were added |
| 1 for each host | ``host_state``: its ``HostDisplayState`` |
| 1 for each host | load of its processors, 255 is full |
| 2 for each VM | row of its host, or of the last one that it had; 65535: none yet |
| 1 for each VM | ``vm_state``: its ``VmDisplayState`` |
| 1 for each VM | load of its vCPUs, 255 is full |
| 1 for each host | what its VMs want of its processors, in per cent; 255 at most |
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from cluster.telemetry.state_history.states import HostDisplayState
from fusion.arrays import grown

#: Row of the host of a VM that has had none.
NO_HOST = 65535
_HEAD = struct.Struct("<dII")


@dataclass(slots=True)
class Frame:
    """Columns of one instant."""

    time_s: float
    host_state: NDArray[np.uint8]
    host_load: NDArray[np.uint8]
    vm_host: NDArray[np.uint16]
    vm_state: NDArray[np.uint8]
    vm_load: NDArray[np.uint8]
    host_demand: NDArray[np.uint8]
    gap: bool = False

    @staticmethod
    def empty(hosts: int) -> Frame:
        """Return a frame without VMs, from which the first one of a chunk differs."""
        none = np.zeros(0, np.uint8)
        states, load, demand = np.zeros((3, hosts), np.uint8)
        return Frame(0.0, states, load, np.zeros(0, np.uint16), none, none, demand)

    def with_hosts(self, count: int) -> Frame:
        """Return this frame with rows for ``count`` hosts, of which the further ones are absent."""
        return replace(
            self,
            host_state=grown(self.host_state, count, HostDisplayState.ABSENT),
            host_load=grown(self.host_load, count),
            host_demand=grown(self.host_demand, count),
        )

    def packed(self, before: Frame, added: int = 0) -> bytes:
        """Return this frame as its difference from ``before``, which has at most as many rows."""
        vms = len(self.vm_state)
        return _HEAD.pack(self.time_s, vms, self.gap | added << 8) + b"".join(
            (now ^ grown(then, len(now))).tobytes()
            for now, then in zip(self._columns(), before._columns(), strict=True)
        )

    def _columns(self) -> tuple[NDArray[np.uint8] | NDArray[np.uint16], ...]:
        vms = self.vm_host, self.vm_state, self.vm_load
        return self.host_state, self.host_load, *vms, self.host_demand


def coarser(load: NDArray[np.uint8]) -> NDArray[np.uint8]:
    """Return loads in 32 steps, whose differences take five bits each where all of them change."""
    step = np.rint(load * (31 / 255)).astype(np.uint8)
    found: NDArray[np.uint8] = step << 3 | step >> 2
    return found


def as_percent(share: NDArray[np.float64]) -> NDArray[np.uint8]:
    """Return shares in per cent, 255 at most."""
    return np.clip(np.rint(share * 100.0), 0, 255).astype(np.uint8)


def as_load(share: NDArray[np.float64]) -> NDArray[np.uint8]:
    """Return shares as bytes; 255 is full."""
    scaled = np.nan_to_num(share * 255.0, posinf=255.0)
    return np.clip(np.rint(scaled), 0, 255).astype(np.uint8)
