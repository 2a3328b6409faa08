"""States of hosts and VMs as people tell them apart in a picture."""

from __future__ import annotations

from enum import IntEnum

import numpy as np
from numpy.typing import NDArray

from cluster.rpc.v1 import common_pb2 as pb


class VmLook(IntEnum):
    """Looks of a VM. The page knows them by these numbers."""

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


class HostLook(IntEnum):
    """Looks of a host."""

    IN_USE = 0
    SILENT = 1
    FAILED = 2
    BOOTS = 3
    OFF = 4
    MAINTENANCE = 5
    STANDBY = 6  # switched off by power management
    ISOLATED = 7  # it lives, and does not reach the VRM
    STORAGE_LESS = 8  # it does not reach an array that it should


#: Looks of hosts whose reports arrive, so that their loads are known.
REPORTING = (HostLook.IN_USE, HostLook.MAINTENANCE, HostLook.STORAGE_LESS)


def _table(looks: dict[int, int], size: int, other: int) -> NDArray[np.uint8]:
    table = np.full(size, other, np.uint8)
    table[list(looks)] = list(looks.values())
    return table


#: Looks by the numbers of the protocol.
VM_LOOKS = _table(
    {
        pb.VM_STATE_RUNNING: VmLook.RUNS,
        pb.VM_STATE_STOPPING: VmLook.RUNS,
        pb.VM_STATE_HIBERNATING: VmLook.RUNS,
        pb.VM_STATE_STARTING: VmLook.BOOTS,
        pb.VM_STATE_REBOOTING: VmLook.BOOTS,
        pb.VM_STATE_RESUMING: VmLook.BOOTS,
        pb.VM_STATE_MIGRATING: VmLook.MOVES,
        pb.VM_STATE_PAUSING: VmLook.PAUSED,
        pb.VM_STATE_PAUSED: VmLook.PAUSED,
        pb.VM_STATE_HIBERNATED: VmLook.HIBERNATED,
        pb.VM_STATE_FAULT_RESUMING: VmLook.WAITS,
        pb.VM_STATE_UNKNOWN: VmLook.SILENT,
    },
    32,
    VmLook.OFF,
)
HOST_LOOKS = _table(
    {
        pb.HOST_STATE_NORMAL: HostLook.IN_USE,
        pb.HOST_STATE_BOOTING: HostLook.BOOTS,
        pb.HOST_STATE_INITIALISING: HostLook.BOOTS,
        pb.HOST_STATE_DISCONNECTED: HostLook.SILENT,
        pb.HOST_STATE_ISOLATED: HostLook.ISOLATED,
        pb.HOST_STATE_MAINTENANCE: HostLook.MAINTENANCE,
        pb.HOST_STATE_FAULTY: HostLook.FAILED,
    },
    32,
    HostLook.OFF,
)
