"""Dashboard of VMs: hosts, resources, and the view of their clients."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.panels import (
    Colour,
    Lines,
    Query,
    States,
    Table,
    Unit,
    state_queries,
)
from cluster.telemetry.observe.variables import FAULTS, HERE, OF_VMS, WITH_VMS
from fusion.vms.states import VmState

_AT_WORK = {VmState.RUNNING: Colour.GOOD, VmState.UNKNOWN: Colour.BAD}
_AT_REST = (VmState.STOPPED, VmState.PAUSED, VmState.HIBERNATED)
_COLOURS = {
    state: _AT_WORK.get(state, Colour.IDLE if state in _AT_REST else Colour.BUSY)
    for state in VmState
}

_WHERE = PanelRow(
    "State",
    (
        States(
            "States of VMs",
            "State of every selected VM over time, reported by its host; gaps where it has none.",
            (
                state_queries(
                    "fusion_vm_state",
                    OF_VMS,
                    ("vm_name",),
                    {state.value: number for number, state in enumerate(_COLOURS)},
                ),
            ),
            Unit.STATE,
            states=tuple((state.value, colour) for state, colour in _COLOURS.items()),
        ),
        States(
            "Hosts of VMs",
            "A band for every VM on every host that it ran on. It continues on another host after "
            "a migration or a restart.",
            (
                Query(
                    f'max by (vm_name, host) (fusion_vm_state{{{OF_VMS}, state="running"}})',
                    "{{vm_name}} on {{host}}",
                ),
            ),
            Unit.STATE,
            states=(("absent", Colour.IDLE), ("runs here", Colour.GOOD)),
        ),
        Table(
            "Restarted by high availability",
            "VMs that were lost and restarted, with host, cause, and time since the restart "
            "(emulated).",
            (
                Query(
                    f"max by (vm_name, host, cause) (fusion_vrm_clock_seconds{{{HERE}}}"
                    " - on (datacenter) group_right ()"
                    f" fusion_vrm_vm_restarted_seconds{{{OF_VMS}}})",
                    "",
                ),
            ),
            Unit.DURATION,
            width=24,
            height=6,
            columns=("vm_name", "host", "cause"),
            value="ago",
        ),
    ),
)

_PROCESSORS = PanelRow(
    "Processors and memory",
    (
        Lines(
            "Processors",
            "Demand of the guest, before limits, and its use.",
            (
                Query(f"fusion_vm_cpu_demand_mhz{{{OF_VMS}}} * 1e6", "{{vm_name}} demand"),
                Query(f"fusion_vm_cpu_used_mhz{{{OF_VMS}}} * 1e6", "{{vm_name}} used"),
            ),
            Unit.HERTZ,
        ),
        Lines(
            "Waiting for processors",
            "Share of time that the VM's vCPUs wait for capacity.",
            (
                Query(
                    "sum by (datacenter, vm_name)"
                    f" (rate(fusion_vm_cpu_ready_seconds_total{{{OF_VMS}}}[$__rate_interval]))"
                    " / on (datacenter, vm_name) max by (datacenter, vm_name)"
                    f" (fusion_vm_vcpus{{{OF_VMS}}})"
                    f" / on (datacenter) group_left () datacenter:fusion_clock:rate{{{HERE}}}",
                    "{{vm_name}}",
                ),
            ),
            Unit.RATIO,
        ),
        Lines(
            "Speed of busy vCPUs",
            "Relative to a core and near memory of their own, on hosts with hyper-threads, a "
            "scheduler or NUMA nodes.",
            (Query(f"min by (vm_name) (fusion_vm_cpu_speed_ratio{{{OF_VMS}}})", "{{vm_name}}"),),
            Unit.RATIO,
        ),
        Lines(
            "Wait for a processor",
            "Mean time until a vCPU that wakes runs, on the same hosts (emulated seconds).",
            (Query(f"max by (vm_name) (fusion_vm_cpu_wake_seconds{{{OF_VMS}}})", "{{vm_name}}"),),
            Unit.SECONDS,
        ),
        Lines(
            "vCPUs",
            "Number of vCPUs, which changes by command or with the load.",
            (Query(f"max by (vm_name) (fusion_vm_vcpus{{{OF_VMS}}})", "{{vm_name}}"),),
            Unit.NUMBER,
        ),
        Lines(
            "Memory size",
            "Memory of the VM, whether its guest uses it or not.",
            (Query(f"max by (vm_name) (fusion_vm_memory_bytes{{{OF_VMS}}})", "{{vm_name}}"),),
            Unit.BYTES,
        ),
        Lines(
            "Quality of service",
            "Reserved capacity, and the limit of the VM, if it has one.",
            (
                Query(
                    f"max by (vm_name) (fusion_vm_cpu_reservation_mhz{{{OF_VMS}}}) * 1e6",
                    "{{vm_name}} reservation",
                ),
                Query(
                    f"max by (vm_name) (fusion_vm_cpu_limit_mhz{{{OF_VMS}}}) * 1e6",
                    "{{vm_name}} limit",
                ),
            ),
            Unit.HERTZ,
            width=8,
        ),
        Lines(
            "Shares",
            "Weight among the VMs of the same host, when capacity is short.",
            (Query(f"max by (vm_name) (fusion_vm_cpu_shares{{{OF_VMS}}})", "{{vm_name}}"),),
            Unit.NUMBER,
            width=8,
        ),
        Lines(
            "Memory",
            "Memory of the VM.",
            (Query(f"max by (vm_name) (fusion_vm_memory_bytes{{{OF_VMS}}})", "{{vm_name}}"),),
            Unit.BYTES,
            width=8,
        ),
    ),
)

_OF_CLIENTS = f'{HERE}, vm=~"$vm"'

_CLIENTS = PanelRow(
    "Clients",
    (
        Lines(
            "Answers",
            "Requests of clients by outcome; all but the answered ones have failed.",
            (
                Query(
                    "sum by (vm, outcome)"
                    f" (rate(fusion_client_requests_total{{{_OF_CLIENTS}}}[$__rate_interval]))",
                    "{{vm}} {{outcome}}",
                ),
            ),
            Unit.PER_SECOND,
        ),
        Lines(
            "Latency",
            "Time from a request to its answer, 99th percentile (emulated seconds).",
            (
                Query(
                    "histogram_quantile(0.99, sum by (vm, le) (rate("
                    f"fusion_client_latency_seconds_bucket{{{_OF_CLIENTS}}}[$__rate_interval])))",
                    "{{vm}}",
                ),
            ),
            Unit.SECONDS,
        ),
    ),
)

VM = Dashboard(
    "vm",
    "VM",
    "The selected VMs: states, hosts, processors, memory, and clients.",
    WITH_VMS,
    (_WHERE, _PROCESSORS, _CLIENTS),
    FAULTS,
)
