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
| 2 for each VM | row of its host; 65535: none |
| 1 for each VM | ``vm_state``: its ``VmDisplayState`` |
| 1 for each VM | load of its vCPUs, 255 is full |
| 1 for each host | what its VMs want of its processors, in per cent; 255 at most |
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cluster.telemetry.state_history.states import DOWN, WORKING, HostDisplayState, VmDisplayState
from fusion.arrays import grown

#: Row of the host of a VM that is on none.
NO_HOST = 65535
_HEAD = struct.Struct("<dII")


class DamagedChunk(ValueError):
    """A chunk whose frames can't be read."""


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

    def with_down(self, rows: NDArray[np.int64], stopped: Sequence[int] = ()) -> Frame:
        """Return this frame with the VMs of ``rows`` down, if they seem to be working.

        ``stopped`` are the rows of hosts that have failed, although the VRM may not know yet.
        """
        if not len(rows):
            return self
        rows, states = rows[rows < len(self.vm_state)], self.vm_state.copy()
        rows = rows[np.isin(states[rows], WORKING)]
        failed = [*np.flatnonzero(np.isin(self.host_state, [*DOWN])), *stopped]
        are_silent = np.isin(self.vm_host[rows], failed)
        states[rows] = np.where(are_silent, VmDisplayState.SILENT, VmDisplayState.UNREACHABLE)
        return replace(self, vm_state=states)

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


def unpacked(chunk: bytes, first_hosts: int) -> Iterator[Frame]:
    """Yield the frames of a deflated chunk. Raises ``DamagedChunk`` if it is damaged."""
    before, at = Frame.empty(0)._columns(), 0
    try:
        data = zlib.decompress(chunk, -15)
        while at < len(data):
            time_s, vms, flags = _HEAD.unpack_from(data, at)
            hosts, columns = first_hosts + (flags >> 8), list[Any]()
            at += _HEAD.size
            for size, then in zip((hosts, hosts, vms, vms, vms, hosts), before, strict=True):
                columns.append(np.frombuffer(data, then.dtype, size, at) ^ grown(then, size))
                at += columns[-1].nbytes
            before = tuple(columns)
            yield replace(Frame(time_s, *(each.copy() for each in columns)), gap=bool(flags & 1))
    except (zlib.error, struct.error, ValueError) as error:
        raise DamagedChunk(str(error)) from None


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
