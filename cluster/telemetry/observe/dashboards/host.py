"""Dashboard of hosts: states, capacity, and its use by VMs."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.host_states import host_states
from cluster.telemetry.observe.panels import Heat, Lines, Query, Table, Unit
from cluster.telemetry.observe.variables import FAULTS, HERE, ON_HOSTS, WITH_HOSTS

_STATE = PanelRow(
    "State",
    (
        host_states(width=16),
        Table(
            "Hardware",
            "Constant properties of powered hosts.",
            (
                Query(
                    "max by (host, cluster, rack, cores, core_mhz, cpu_generation)"
                    f" (fusion_host_info{{{ON_HOSTS}}})",
                    "",
                ),
            ),
            Unit.NUMBER,
            width=8,
            columns=("host", "cluster", "rack", "cores", "core_mhz", "cpu_generation"),
            value="on",
        ),
        Lines(
            "Age of the last heartbeat",
            "Time since the last heartbeat of each host in use (emulated seconds). It stays below "
            "one interval if heartbeats are punctual.",
            (Query(f"host:fusion_heartbeat_age:seconds{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.SECONDS,
        ),
        Lines(
            "VMs",
            "VMs on the host, except stopped ones.",
            (Query(f"fusion_host_vms{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.NUMBER,
        ),
    ),
)

_PROCESSORS = PanelRow(
    "Processors",
    (
        Lines(
            "Processors in use",
            "Share of the host's capacity that its VMs use.",
            (Query(f"host:fusion_cpu_utilisation:ratio{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Demand and use",
            "Demand of the guests on the host, before limits, and their use.",
            (
                Query(f"fusion_host_cpu_demand_mhz{{{ON_HOSTS}}} * 1e6", "{{host}} demand"),
                Query(f"fusion_host_cpu_used_mhz{{{ON_HOSTS}}} * 1e6", "{{host}} used"),
            ),
            Unit.HERTZ,
        ),
        Heat(
            "Processors in use, by VM",
            "A row per VM on the selected hosts: its processor use, compared with the busiest VM.",
            (
                Query(
                    f"max by (vm_name) (fusion_vm_cpu_used_mhz{{{ON_HOSTS}}}) * 1e6",
                    "{{vm_name}}",
                ),
            ),
            Unit.HERTZ,
        ),
        Lines(
            "Waiting for processors",
            "Share of time that the vCPUs of the host's VMs wait for capacity.",
            (
                Query(
                    "sum by (datacenter, host)"
                    f" (rate(fusion_vm_cpu_ready_seconds_total{{{ON_HOSTS}}}[$__rate_interval]))"
                    f" / on (datacenter, host) sum by (datacenter, host)"
                    f" (fusion_vm_vcpus{{{ON_HOSTS}}})"
                    f" / on (datacenter) group_left () datacenter:fusion_clock:rate{{{HERE}}}",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
        ),
    ),
)

_MEMORY = PanelRow(
    "Memory",
    (
        Lines(
            "Memory held",
            "Share of the host's memory that its VMs hold.",
            (Query(f"host:fusion_memory_utilisation:ratio{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Memory",
            "Memory of the host for VMs, and memory that they hold.",
            (
                Query(f"fusion_host_memory_bytes{{{ON_HOSTS}}}", "{{host}} capacity"),
                Query(f"fusion_host_memory_used_bytes{{{ON_HOSTS}}}", "{{host}} held"),
            ),
            Unit.BYTES,
        ),
        Lines(
            "Frames in use",
            "Share of the physical memory that the VMs of overcommitted hosts use.",
            (
                Query(
                    f"fusion_host_frames_used_bytes{{{ON_HOSTS}}}"
                    f" / fusion_host_frames_bytes{{{ON_HOSTS}}}",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Reclaimed memory",
            "Memory that overcommitted hosts take from their VMs, by mechanism.",
            (
                Query(
                    f"fusion_host_memory_reclaimed_bytes{{{ON_HOSTS}}}",
                    "{{host}} {{mechanism}}",
                ),
            ),
            Unit.BYTES,
        ),
        Lines(
            "Time lost by guests",
            "Share of its time that the slowest VM of each overcommitted host loses, since memory "
            "was taken from it.",
            (
                Query(
                    f"max by (host) (fusion_vm_memory_lost_ratio{{{ON_HOSTS}}})",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
        ),
        Lines(
            "Demand on NUMA nodes",
            "Demanded share of the processors of each node, on hosts that have several.",
            (
                Query(
                    f"fusion_host_numa_cpu_demand_mhz{{{ON_HOSTS}}}"
                    f" / fusion_host_numa_cpu_mhz{{{ON_HOSTS}}}",
                    "{{host}} {{node}}",
                ),
            ),
            Unit.RATIO,
        ),
        Lines(
            "Time lost to distant memory",
            "Share of its processor time for which the slowest VM of each host waits for memory of "
            "other NUMA nodes, or memory that others use.",
            (
                Query(
                    f"max by (host) (fusion_vm_numa_lost_ratio{{{ON_HOSTS}}})",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
        ),
        Lines(
            "GPUs",
            "GPUs that VMs want, and get, by use: shared, or passed through to one VM each.",
            (
                Query(f"fusion_vrm_host_gpus_wanted{{{ON_HOSTS}}}", "{{host}} {{use}} wanted"),
                Query(f"fusion_vrm_host_gpus_used{{{ON_HOSTS}}}", "{{host}} {{use}} used"),
            ),
            Unit.NUMBER,
            width=24,
        ),
    ),
)

_AGENT = PanelRow(
    "Agents",
    (
        Lines(
            "Requests of the VRM",
            "Requests that agents' processes executed, by kind and outcome.",
            (
                Query(
                    "sum by (kind, outcome)"
                    f" (rate(fusion_agent_orders_total{{{HERE}}}[$__rate_interval]))",
                    "{{kind}} {{outcome}}",
                ),
            ),
            Unit.PER_SECOND,
        ),
        Lines(
            "Delay of sent heartbeats",
            "Delay with which agents' processes send heartbeats, 99th percentile (emulated "
            "seconds). If it grows, the machine is overloaded.",
            (
                Query(
                    "histogram_quantile(0.99, sum by (agent, le) (rate("
                    f"fusion_agent_heartbeat_lateness_seconds_bucket{{{HERE}}}"
                    "[$__rate_interval])))",
                    "{{agent}}",
                ),
            ),
            Unit.SECONDS,
        ),
    ),
)

HOST = Dashboard(
    "host",
    "Host",
    "The selected hosts: states, processors, memory, and agents.",
    WITH_HOSTS,
    (_STATE, _PROCESSORS, _MEMORY, _AGENT),
    FAULTS,
)
