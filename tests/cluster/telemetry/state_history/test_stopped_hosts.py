"""A host that a fault has stopped looks silent at once."""

from __future__ import annotations

import numpy as np

from cluster.telemetry.state_history.frames import Frame
from cluster.telemetry.state_history.states import HostDisplayState, VmDisplayState
from cluster.telemetry.state_history.stopped_hosts import silenced, stopped_by


def frame() -> Frame:
    empty = Frame.empty(3)
    empty.vm_host = np.array([0, 1, 1], np.uint16)
    empty.vm_state = np.array(
        [VmDisplayState.RUNS, VmDisplayState.RUNS, VmDisplayState.OFF], np.uint8
    )
    empty.vm_load = np.full(3, 200, np.uint8)
    return empty


def test_its_vms_are_silent_too() -> None:
    seen = frame()
    seen.host_state[2] = HostDisplayState.OFF
    fault = {"kind": "host_crash", "targets": ["b", "c"], "ended": None}
    seen = silenced(seen, {"a": 0, "b": 1, "c": 2}, stopped_by([fault]))
    assert seen.host_state.tolist() == [
        HostDisplayState.IN_USE,
        HostDisplayState.SILENT,
        HostDisplayState.OFF,
    ]
    assert seen.vm_state.tolist() == [
        VmDisplayState.RUNS,
        VmDisplayState.SILENT,
        VmDisplayState.OFF,
    ]


def test_other_faults_and_ended_ones_silence_nobody() -> None:
    seen = frame()
    ended = {"kind": "host_crash", "targets": ["b"], "ended": 12.0}
    slow = {"kind": "slow_host", "targets": ["b"], "ended": None}
    assert silenced(seen, {"a": 0, "b": 1, "c": 2}, stopped_by([ended, slow])) is seen
