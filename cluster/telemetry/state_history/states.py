"""Display states: the states of hosts and VMs that the console distinguishes."""

from __future__ import annotations

from enum import IntEnum

import numpy as np
from numpy.typing import NDArray

from cluster.rpc.v1 import common_pb2 as pb


class VmDisplayState(IntEnum):
    """Display state of a VM. The page and history files depend on these numbers."""

    RUNS = 0
    SILENT = 1  # on a host that does not report
    WAITS = 2  # for a host
    BOOTS = 3
    MOVES = 4
    OFF = 5
    GONE = 6  # deleted
    PAUSED = 7
    HIBERNATED = 8
    PROTECTED = 9  # runs, and a standby can continue it at once
    ABANDONED = 10  # stopped by a failure, and not restarted
    FROZEN = 11  # paused by its host, for example without storage
    ELSEWHERE = 12  # off here, since another site serves it
    UNREACHABLE = 13  # it is running, but is down for its users


class HostDisplayState(IntEnum):
    """Display state of a host."""

    IN_USE = 0
    SILENT = 1
    FAILED = 2
    BOOTS = 3
    OFF = 4
    MAINTENANCE = 5
    STANDBY = 6  # switched off by power management
    ISOLATED = 7  # it lives, and does not reach the VRM
    STORAGE_LESS = 8  # it does not reach an array that it should
    ABSENT = 9  # removed, or not added yet
    NO_QUORUM = 10  # it has power, and is silent for lack of the quorum


#: Display states of hosts whose reports arrive, so that their loads are known.
REPORTING = (HostDisplayState.IN_USE, HostDisplayState.MAINTENANCE, HostDisplayState.STORAGE_LESS)

#: Display states of hosts that a failure keeps from their work.
DOWN = frozenset(
    {
        HostDisplayState.SILENT,
        HostDisplayState.FAILED,
        HostDisplayState.ISOLATED,
        HostDisplayState.NO_QUORUM,
    }
)

#: Display states of VMs that are working.
WORKING = (VmDisplayState.RUNS, VmDisplayState.MOVES, VmDisplayState.PROTECTED)

#: Display states of VMs that lose nothing with a host.
NOT_ON_HOST = (
    *(VmDisplayState.GONE, VmDisplayState.OFF),
    *(VmDisplayState.HIBERNATED, VmDisplayState.ELSEWHERE),
)


def _table(display_states: dict[int, int], size: int, other: int) -> NDArray[np.uint8]:
    table = np.full(size, other, np.uint8)
    table[list(display_states)] = list(display_states.values())
    return table


#: Display states by the numbers of the protocol.
VM_DISPLAY_STATES = _table(
    {
        pb.VM_STATE_RUNNING: VmDisplayState.RUNS,
        pb.VM_STATE_STOPPING: VmDisplayState.RUNS,
        pb.VM_STATE_HIBERNATING: VmDisplayState.RUNS,
        pb.VM_STATE_STARTING: VmDisplayState.BOOTS,
        pb.VM_STATE_REBOOTING: VmDisplayState.BOOTS,
        pb.VM_STATE_RESUMING: VmDisplayState.BOOTS,
        pb.VM_STATE_MIGRATING: VmDisplayState.MOVES,
        pb.VM_STATE_PAUSING: VmDisplayState.PAUSED,
        pb.VM_STATE_PAUSED: VmDisplayState.PAUSED,
        pb.VM_STATE_HIBERNATED: VmDisplayState.HIBERNATED,
        pb.VM_STATE_FAULT_RESUMING: VmDisplayState.WAITS,
        pb.VM_STATE_UNKNOWN: VmDisplayState.SILENT,
    },
    32,
    VmDisplayState.OFF,
)
HOST_DISPLAY_STATES = _table(
    {
        pb.HOST_STATE_NORMAL: HostDisplayState.IN_USE,
        pb.HOST_STATE_BOOTING: HostDisplayState.BOOTS,
        pb.HOST_STATE_INITIALISING: HostDisplayState.BOOTS,
        pb.HOST_STATE_DISCONNECTED: HostDisplayState.SILENT,
        pb.HOST_STATE_ISOLATED: HostDisplayState.ISOLATED,
        pb.HOST_STATE_MAINTENANCE: HostDisplayState.MAINTENANCE,
        pb.HOST_STATE_FAULTY: HostDisplayState.FAILED,
    },
    32,
    HostDisplayState.OFF,
)
