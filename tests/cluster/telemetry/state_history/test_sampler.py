"""Display states of hosts and VMs tell failures from what somebody wanted."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import common_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.telemetry.state_history.frames import NO_HOST
from cluster.telemetry.state_history.sampler import FrameSampler
from cluster.telemetry.state_history.states import HostDisplayState, VmDisplayState

HOSTS = ("a", "b", "c", "d", "e")


def states(*vms: tuple[Any, int], **more: Any) -> vrm_pb2.States:
    """Return an answer with the state and host of each VM; host c is off, d isolated, e silent."""
    normal = pb.HOST_STATE_NORMAL
    return vrm_pb2.States(
        now_s=100.0,
        names=1,
        host=HOSTS,
        host_state=[
            normal,
            pb.HOST_STATE_MAINTENANCE,
            pb.HOST_STATE_POWERED_OFF,
            pb.HOST_STATE_ISOLATED,
            normal,
        ],
        cpu_capacity_mhz=[1000.0] * 5,
        cpu_used_mhz=[500.0] * 5,
        cpu_demand_mhz=[500.0] * 5,
        last_report_s=[99.5, 99.5, 10.0, 99.5, 98.0],
        vm=[f"vm-{row}" for row in range(len(vms))],
        vm_number=range(1, len(vms) + 1),
        vm_cpu_mhz=[100.0] * len(vms),
        vm_cpu_used_mhz=[50.0] * len(vms),
        vm_state=[state for state, _ in vms],
        host_row=[host for _, host in vms],
        **more,
    )


def test_hosts_that_somebody_took_out_of_use_have_looks_of_their_own() -> None:
    frame, _ = FrameSampler(HOSTS, interval_s=1.0).take(
        states(standby_host=[2], storage_less_host=[0])
    )
    assert frame.host_state.tolist() == [
        HostDisplayState.STORAGE_LESS,
        HostDisplayState.MAINTENANCE,
        HostDisplayState.STANDBY,
        HostDisplayState.ISOLATED,
        HostDisplayState.SILENT,
    ]
    assert frame.host_load.tolist() == [128, 128, 0, 0, 0]  # only of those that report


def test_a_host_that_lacks_the_quorum_shows_that_cause() -> None:
    frame, _ = FrameSampler(HOSTS, interval_s=1.0).take(states(no_quorum_host=[3]))
    assert frame.host_state[3] == HostDisplayState.NO_QUORUM


def test_vms_that_somebody_stopped_are_no_failures() -> None:
    answer = states(
        (pb.VM_STATE_RUNNING, 0),
        (pb.VM_STATE_RUNNING, 0),
        (pb.VM_STATE_STOPPED, -1),
        (pb.VM_STATE_STOPPED, -1),
        (pb.VM_STATE_PAUSED, 1),
        (pb.VM_STATE_HIBERNATED, -1),
        (pb.VM_STATE_RUNNING, 3),
        (pb.VM_STATE_RUNNING, 4),
        protected_vm=[1],
        abandoned_vm=[3],
        down_vm=[3, 6],
    )
    frame, renamed = FrameSampler(HOSTS, interval_s=1.0).take(answer)
    assert renamed == list(range(8))
    assert frame.vm_state.tolist() == [
        VmDisplayState.RUNS,
        VmDisplayState.PROTECTED,
        VmDisplayState.OFF,
        VmDisplayState.ABANDONED,
        VmDisplayState.PAUSED,
        VmDisplayState.HIBERNATED,
        VmDisplayState.SILENT,
        VmDisplayState.RUNS,  # a late report alone is no outage
    ]
    assert frame.vm_host[2] == NO_HOST


def test_a_vrm_that_started_again_changes_no_look() -> None:
    sampler = FrameSampler(HOSTS, interval_s=1.0)
    sampler.take(states((pb.VM_STATE_STOPPED, -1), abandoned_vm=[0]))
    later, _ = sampler.take(states((pb.VM_STATE_STOPPED, -1)))
    assert later.vm_state.tolist() == [VmDisplayState.ABANDONED]
    started, _ = sampler.take(states((pb.VM_STATE_RUNNING, 0)))
    assert started.vm_state.tolist() == [VmDisplayState.RUNS]
    stopped, _ = sampler.take(states((pb.VM_STATE_STOPPED, -1)))
    assert stopped.vm_state.tolist() == [VmDisplayState.OFF]
