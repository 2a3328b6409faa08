"""Dashboard of the datacenter: hosts, VMs, capacity and hot spots."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.panels import (
    ANY_IS_BAD,
    ANY_IS_WORTH_A_LOOK,
    FULLNESS,
    Bars,
    Heat,
    Lines,
    Query,
    Stat,
    Unit,
)
from cluster.telemetry.observe.variables import FAULTS, HERE, ON_HOSTS, WITH_HOSTS

_FLEET = PanelRow(
    "Hosts and VMs",
    (
        Stat(
            "Hosts in use",
            "Hosts that accept VMs: powered on, connected, and not in maintenance.",
            (Query(f'sum(fusion_vrm_hosts{{{HERE}, state="normal"}})', "hosts"),),
            Unit.NUMBER,
            width=4,
            height=4,
        ),
        Stat(
            "Hosts down",
            "Hosts that are silent, cut off or dead.",
            (
                Query(
                    f'sum(fusion_vrm_hosts{{{HERE}, state=~"disconnected|isolated|faulty"}})',
                    "hosts",
                ),
            ),
            Unit.NUMBER,
            width=4,
            height=4,
            thresholds=ANY_IS_BAD,
        ),
        Stat(
            "VMs running",
            "VMs with a running guest, in the VRM's records.",
            (Query(f'sum(fusion_vrm_vms{{{HERE}, state="running"}})', "VMs"),),
            Unit.NUMBER,
            width=4,
            height=4,
        ),
        Stat(
            "Processors",
            "Share of the capacity of all powered hosts that VMs use.",
            (
                Query(
                    f"sum(fusion_host_cpu_used_mhz{{{HERE}}})"
                    f" / sum(fusion_host_cpu_capacity_mhz{{{HERE}}})",
                    "used",
                ),
            ),
            Unit.RATIO,
            width=4,
            height=4,
            thresholds=FULLNESS,
        ),
        Stat(
            "Memory",
            "Share of the memory of all powered hosts that VMs hold.",
            (
                Query(
                    f"sum(fusion_host_memory_used_bytes{{{HERE}}})"
                    f" / sum(fusion_host_memory_bytes{{{HERE}}})",
                    "held",
                ),
            ),
            Unit.RATIO,
            width=4,
            height=4,
            thresholds=FULLNESS,
        ),
        Stat(
            "Alerts firing",
            "Alert rules of this datacenter that are firing.",
            (Query(f'count(ALERTS{{{HERE}, alertstate="firing"}}) or vector(0)', "alerts"),),
            Unit.NUMBER,
            width=4,
            height=4,
            thresholds=ANY_IS_WORTH_A_LOOK,
        ),
        Lines(
            "Hosts by state",
            "Number of hosts in each state; states without hosts are omitted.",
            (Query(f"sum by (state) (fusion_vrm_hosts{{{HERE}}}) > 0", "{{state}}"),),
            Unit.NUMBER,
            stacked=True,
        ),
        Lines(
            "VMs by state",
            "Number of VMs in each state; states without VMs are omitted.",
            (Query(f"sum by (state) (fusion_vrm_vms{{{HERE}}}) > 0", "{{state}}"),),
            Unit.NUMBER,
            stacked=True,
        ),
    ),
)

_CAPACITY = PanelRow(
    "Capacity",
    (
        Lines(
            "Processor capacity",
            "Capacity of hosts for VMs, demand of guests, and use. Demand above use means that "
            "hosts are short of capacity or VMs have limits.",
            (
                Query(f"sum(fusion_host_cpu_capacity_mhz{{{HERE}}}) * 1e6", "capacity"),
                Query(f"sum(fusion_host_cpu_demand_mhz{{{HERE}}}) * 1e6", "demand"),
                Query(f"sum(fusion_host_cpu_used_mhz{{{HERE}}}) * 1e6", "used"),
            ),
            Unit.HERTZ,
        ),
        Lines(
            "Memory capacity",
            "Memory of hosts for VMs, and memory that VMs hold.",
            (
                Query(f"sum(fusion_host_memory_bytes{{{HERE}}})", "capacity"),
                Query(f"sum(fusion_host_memory_used_bytes{{{HERE}}})", "held"),
            ),
            Unit.BYTES,
        ),
        Lines(
            "Utilisation by cluster",
            "Share of each cluster's processors and memory in use. HA needs capacity for "
            "restarts: keep free as much as the hosts that may fail together have.",
            (
                Query(f"cluster:fusion_cpu_utilisation:ratio{{{HERE}}}", "{{cluster}} processors"),
                Query(f"cluster:fusion_memory_utilisation:ratio{{{HERE}}}", "{{cluster}} memory"),
            ),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Utilisation by rack",
            "Share of each rack's processors in use, over powered hosts.",
            (
                Query(
                    f"sum by (rack) (fusion_host_cpu_used_mhz{{{ON_HOSTS}}}"
                    " * on (datacenter, host) group_left (rack) fusion_host_info)"
                    f" / sum by (rack) (fusion_host_cpu_capacity_mhz{{{ON_HOSTS}}}"
                    " * on (datacenter, host) group_left (rack) fusion_host_info)",
                    "{{rack}}",
                ),
            ),
            Unit.RATIO,
            most=1.0,
        ),
    ),
)

_HEAT = PanelRow(
    "Utilisation by host",
    (
        Heat(
            "Processors in use, by host",
            "A row per host, from idle (green) to full (red). A host that is off has gaps.",
            (Query(f"host:fusion_cpu_utilisation:ratio{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.RATIO,
            height=10,
            most=1.0,
        ),
        Heat(
            "Memory held, by host",
            "A row per host, from empty (green) to full (red). A host that is off has gaps.",
            (Query(f"host:fusion_memory_utilisation:ratio{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.RATIO,
            height=10,
            most=1.0,
        ),
        Bars(
            "Hottest hosts",
            "The ten hosts with the highest processor utilisation.",
            (Query(f"topk(10, host:fusion_cpu_utilisation:ratio{{{ON_HOSTS}}})", "{{host}}"),),
            Unit.RATIO,
            thresholds=FULLNESS,
            most=1.0,
        ),
        Lines(
            "Hosts short of reservations",
            "1 where a host cannot provide its VMs' reservations: a fault reduced its capacity.",
            (Query(f"fusion_host_cpu_short_of_reservations{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.NUMBER,
        ),
    ),
)

_CONTROL = PanelRow(
    "Control",
    (
        Lines(
            "Lateness of heartbeats",
            "Delay of heartbeats at the VRM beyond one interval after the previous one (emulated "
            "seconds): median and 99th percentile.",
            tuple(
                Query(
                    f"histogram_quantile({quantile}, sum by (le) (rate("
                    f"fusion_vrm_heartbeat_lateness_seconds_bucket{{{HERE}}}[$__rate_interval])))",
                    name,
                )
                for quantile, name in ((0.5, "p50"), (0.99, "p99"))
            ),
            Unit.SECONDS,
        ),
        Lines(
            "Events",
            "Events that the VRM records, by severity ('fusion events' lists them).",
            (
                Query(
                    "sum by (severity)"
                    f" (rate(fusion_vrm_events_total{{{HERE}}}[$__rate_interval]))",
                    "{{severity}}",
                ),
            ),
            Unit.PER_SECOND,
        ),
        Lines(
            "Tasks",
            "Tasks in the VRM's records, by kind and status ('fusion task list').",
            (Query(f"fusion_vrm_tasks{{{HERE}}} > 0", "{{kind}} {{status}}"),),
            Unit.NUMBER,
        ),
        Lines(
            "Processor use of the emulator",
            "Busy processors of the real machines, by role.",
            (
                Query(
                    'sum by (role) (rate(process_cpu_seconds_total{job="fusion-$datacenter"}'
                    "[$__rate_interval]))",
                    "{{role}}",
                ),
            ),
            Unit.NUMBER,
            stacked=True,
        ),
    ),
)

DATACENTER = Dashboard(
    "datacenter",
    "Datacenter",
    "Hosts and VMs, capacity, hot spots, and the state of the VRM.",
    WITH_HOSTS,
    (_FLEET, _CAPACITY, _HEAT, _CONTROL),
    FAULTS,
)
