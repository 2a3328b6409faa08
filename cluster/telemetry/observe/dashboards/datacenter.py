"""Dashboard of the datacenter: hosts, VMs, capacity and hot spots."""

from __future__ import annotations

from dataclasses import replace

from cluster.telemetry.observe import variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.dashboards.availability_graph import AVAILABILITY_GRAPH
from cluster.telemetry.observe.dashboards.clusters import CLUSTER_HISTORY, CLUSTERS_NOW
from cluster.telemetry.observe.dashboards.copies import COPIES
from cluster.telemetry.observe.dashboards.firing import ALERTS_NOW
from cluster.telemetry.observe.dashboards.outages import down_now
from cluster.telemetry.observe.dashboards.trouble import (
    FAULTS_NOW,
    SERVICES_NOW,
)
from cluster.telemetry.observe.dashboards.vm_counts import LOST, RUNNING
from cluster.telemetry.observe.host_states import (
    FAILED_STATES,
    HOSTS_NOW,
    WORD_COLOURS,
    host_states,
    with_words,
)
from cluster.telemetry.observe.marks import FAULTS, HELD_TIME
from cluster.telemetry.observe.panels import (
    ANY_IS_BAD,
    FULLNESS,
    WARN_ON_ANY,
    Colour,
    Heat,
    Lines,
    Stat,
    Unit,
)
from cluster.telemetry.observe.queries import (
    CLOCK_RATE,
    HERE,
    IN_CLUSTERS,
    IN_CLUSTERS_OR_NONE,
    Query,
    relabelled,
)
from cluster.telemetry.observe.tables import Bars
from cluster.telemetry.observe.vm_states import VM_COLOURS
from cluster.telemetry.observe.vrm_gaps import NO_VRM

_REQUESTS = f"fusion_agent_orders_total{{{HERE}}}"
_REQUEST_RATES = f"sum by (kind, outcome) (rate({_REQUESTS}[$__rate_interval]))"

#: Without the launcher's metrics, the VRM's clock has the speed.
_SPEED = f"(max(fusion_time_speed{{{HERE}}}) or {CLOCK_RATE})"
_RUNNING_TIME = relabelled(_SPEED, "time", "normal")

_FIRING = f'ALERTS{{{IN_CLUSTERS_OR_NONE}, alertstate="firing"}}'

#: The first screen. Its tables have room for five rows.
_OVERVIEW = PanelRow(
    "Overview",
    (
        AVAILABILITY_GRAPH,
        Stat(
            "Hosts in use",
            "Hosts that accept VMs: powered on, connected, and not in maintenance.",
            (Query(f'sum(fusion_vrm_hosts{{{IN_CLUSTERS}, state="normal"}})', "hosts"),),
            Unit.NUMBER,
            width=3,
            absent=NO_VRM,
        ),
        Stat(
            "Host failures",
            "Hosts that are not responding, cut off or dead.",
            (
                Query(
                    f'sum(fusion_vrm_hosts{{{IN_CLUSTERS}, state=~"{FAILED_STATES}"}})',
                    "hosts",
                ),
            ),
            Unit.NUMBER,
            thresholds=ANY_IS_BAD,
            width=3,
            absent=NO_VRM,
        ),
        Stat(
            "VMs running",
            "VMs that are working and reachable, including migrating ones.",
            (Query(f"sum{RUNNING}", "VMs"),),
            Unit.NUMBER,
            width=3,
            absent=NO_VRM,
        ),
        Stat(
            "VMs lost or frozen",
            "VMs that should be running, but are down or on a host that is not responding.",
            (Query(f"count({LOST}) or 0 * max(fusion_vrm_generation{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            thresholds=ANY_IS_BAD,
            width=3,
            absent=NO_VRM,
        ),
        Stat(
            "CPU",
            "Share of all powered-on hosts' CPU capacity that VMs are using.",
            (
                Query(
                    f"sum(fusion_host_cpu_used_mhz{{{IN_CLUSTERS}}})"
                    f" / sum(fusion_host_cpu_capacity_mhz{{{IN_CLUSTERS}}})",
                    "used",
                ),
            ),
            Unit.RATIO,
            thresholds=FULLNESS,
            width=3,
            absent="No hosts",
        ),
        Stat(
            "Memory",
            "Share of all powered-on hosts' memory that is allocated to VMs.",
            (
                Query(
                    f"sum(fusion_host_memory_used_bytes{{{IN_CLUSTERS}}})"
                    f" / sum(fusion_host_memory_bytes{{{IN_CLUSTERS}}})",
                    "allocated",
                ),
            ),
            Unit.RATIO,
            thresholds=FULLNESS,
            width=3,
            absent="No hosts",
        ),
        Stat(
            "Alerts firing",
            "Alerts that are firing in this datacenter.",
            (Query(f"count({_FIRING}) or vector(0)", "alerts"),),
            Unit.NUMBER,
            thresholds=WARN_ON_ANY,
            width=3,
        ),
        Stat(
            "Emulated time",
            "Emulated seconds per real second. Paused or slow time doesn't trigger alerts.",
            (Query(f"{HELD_TIME} or on () {_RUNNING_TIME}", "{{time}}"),),
            Unit.SPEED,
            width=3,
            absent=NO_VRM,
            colours=(("normal", Colour.PLAIN), ("slow", Colour.WARN), ("paused", Colour.WARN)),
        ),
        ALERTS_NOW,
    ),
)

_FLEET = PanelRow(
    "Outages, faults, clusters and hosts",
    (
        down_now(IN_CLUSTERS_OR_NONE),
        host_states(width=12),
        replace(FAULTS_NOW, height=8),
        CLUSTERS_NOW,
        HOSTS_NOW,
    ),
)

_STATES = PanelRow(
    "Hosts and VMs",
    (
        Lines(
            "Hosts by state",
            "Number of hosts in each state. Empty states are omitted.",
            (
                Query(
                    with_words(f"sum by (state) (fusion_vrm_hosts{{{IN_CLUSTERS}}}) > 0"),
                    "{{state}}",
                ),
            ),
            Unit.NUMBER,
            stacked=True,
            colours=WORD_COLOURS,
        ),
        Lines(
            "VMs by state",
            "Number of VMs in each state. Empty states are omitted.",
            (Query(f"sum by (state) (fusion_vrm_vms{{{IN_CLUSTERS}}}) > 0", "{{state}}"),),
            Unit.NUMBER,
            stacked=True,
            colours=VM_COLOURS,
        ),
    ),
)

_RACKS = f"max by (datacenter, host, rack) (fusion_host_info{{{IN_CLUSTERS}}})"

_CAPACITY = PanelRow(
    "Capacity",
    (
        Lines(
            "CPU capacity",
            "Host capacity available to VMs, guest demand, and usage. If demand exceeds usage, "
            "hosts are short of capacity or VMs have limits.",
            (
                Query(f"sum(fusion_host_cpu_capacity_mhz{{{IN_CLUSTERS}}}) * 1e6", "capacity"),
                Query(f"sum(fusion_host_cpu_demand_mhz{{{IN_CLUSTERS}}}) * 1e6", "demand"),
                Query(f"sum(fusion_host_cpu_used_mhz{{{IN_CLUSTERS}}}) * 1e6", "used"),
            ),
            Unit.HERTZ,
        ),
        Lines(
            "Memory capacity",
            "Host memory available to VMs, and memory allocated to them.",
            (
                Query(f"sum(fusion_host_memory_bytes{{{IN_CLUSTERS}}})", "capacity"),
                Query(f"sum(fusion_host_memory_used_bytes{{{IN_CLUSTERS}}})", "allocated"),
            ),
            Unit.BYTES,
        ),
        *CLUSTER_HISTORY,
        Bars(
            "Utilisation by rack",
            "Current CPU utilisation of each rack's powered-on hosts.",
            (
                Query(
                    f"sum by (rack) (fusion_host_cpu_used_mhz{{{IN_CLUSTERS}}}"
                    f" * on (datacenter, host) group_left (rack) {_RACKS})"
                    f" / sum by (rack) (fusion_host_cpu_capacity_mhz{{{IN_CLUSTERS}}}"
                    f" * on (datacenter, host) group_left (rack) {_RACKS})",
                    "{{rack}}",
                ),
            ),
            Unit.RATIO,
            thresholds=FULLNESS,
            absent="No hosts are responding",
        ),
    ),
)

_HEAT = PanelRow(
    "Utilisation by host",
    (
        Heat(
            "CPU utilisation by host",
            "One row per host, from idle (green) to full (red). Gaps mean that the host was off.",
            (Query(f"host:fusion_cpu_utilisation:ratio{{{IN_CLUSTERS}}}", "{{host}}"),),
            Unit.RATIO,
            height=10,
            most=1.0,
        ),
        Heat(
            "Memory utilisation by host",
            "One row per host, from empty (green) to full (red). Gaps mean that the host was off.",
            (Query(f"host:fusion_memory_utilisation:ratio{{{IN_CLUSTERS}}}", "{{host}}"),),
            Unit.RATIO,
            height=10,
            most=1.0,
        ),
        Bars(
            "Busiest hosts",
            "Current host CPU utilisation.",
            (Query(f"host:fusion_cpu_utilisation:ratio{{{IN_CLUSTERS}}}", "{{host}}"),),
            Unit.RATIO,
            thresholds=FULLNESS,
            absent="No hosts are responding",
        ),
        Lines(
            "Hosts with unmet reservations",
            "1 if a host cannot meet its VMs' reservations because a fault has reduced its "
            "capacity.",
            (Query(f"fusion_host_cpu_short_of_reservations{{{IN_CLUSTERS}}}", "{{host}}"),),
            Unit.NUMBER,
        ),
    ),
)

_ALARM_LEVELS = (
    ("warning", Colour.WARN),
    ("minor", Colour.WARN),
    ("major", Colour.BAD),
    ("critical", Colour.BAD),
)

_CONTROL = PanelRow(
    "Control plane",
    (
        Lines(
            "Heartbeat delay",
            "How late heartbeats reach the VRM, beyond one interval after the previous one: "
            "median and 99th percentile (emulated seconds).",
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
            "Events recorded by the VRM, by severity ('fusion events' lists them).",
            (
                Query(
                    "sum by (severity)"
                    f" (rate(fusion_vrm_events_total{{{HERE}}}[$__rate_interval]))",
                    "{{severity}}",
                ),
            ),
            Unit.PER_SECOND,
            colours=(("info", Colour.BUSY), ("warning", Colour.WARN), ("error", Colour.BAD)),
        ),
        Lines(
            "Tasks",
            "Tasks in the VRM's records, by kind and status ('fusion task list').",
            (Query(f"fusion_vrm_tasks{{{HERE}}} > 0", "{{kind}} {{status}}"),),
            Unit.NUMBER,
            height=11,
            absent="The VRM has no tasks",
        ),
        Lines(
            "Active alarms",
            "Active VRM alarms, by level ('fusion alarm list').",
            (Query(f"fusion_vrm_alarms{{{HERE}}}", "{{level}}"),),
            Unit.NUMBER,
            height=11,
            colours=_ALARM_LEVELS,
            stacked=True,
        ),
        Lines(
            "VRM requests",
            "Requests executed by agents, by kind and outcome.",
            (
                Query(
                    f"{_REQUEST_RATES} and sum by (kind, outcome)"  # most kinds never occur
                    f" (increase({_REQUESTS}[$__range] @ end())) > 0",
                    "{{kind}} {{outcome}}",
                    ranked_by=_REQUEST_RATES,
                ),
            ),
            Unit.PER_SECOND,
            width=24,
            absent="No requests in this time range",
        ),
    ),
)

_LAUNCHED = "Only in launched datacenters"

_EMULATOR = PanelRow(
    "Emulator",
    (
        Lines(
            "Emulation speed",
            "Emulated seconds per real second, and the configured limit ('fusion time').",
            (Query(_SPEED, "actual"), Query(f"fusion_time_speed_limit{{{HERE}}}", "limit")),
            Unit.SPEED,
        ),
        Lines(
            "Time paused",
            "Share of wall-clock time during which emulated time is stopped, by cause.",
            (
                Query(
                    f"rate(fusion_time_waited_seconds_total{{{HERE}}}[$__rate_interval])",
                    "{{cause}}",
                ),
            ),
            Unit.RATIO,
            most=1.0,
            absent=_LAUNCHED,
            stacked=True,
        ),
        Lines(
            "Emulator CPU usage",
            "Busy CPUs on the real machines, by role.",
            (
                Query(
                    'sum by (role) (rate(process_cpu_seconds_total{job="fusion-$datacenter"}'
                    "[$__rate_interval]))",
                    "{{role}}",
                ),
            ),
            Unit.NUMBER,
            stacked=True,
            absent=_LAUNCHED,
        ),
        Lines(
            "Heartbeat send delay",
            "How late agents send heartbeats, 99th percentile (emulated seconds). If this grows, "
            "the machine is overloaded.",
            (
                Query(
                    "histogram_quantile(0.99, sum by (agent, le) (rate("
                    f"fusion_agent_heartbeat_lateness_seconds_bucket{{{HERE}}}"
                    "[$__rate_interval])))",
                    "{{agent}}",
                ),
            ),
            Unit.SECONDS,
            absent="No agent has been scraped twice yet",
        ),
    ),
)

DATACENTER = Dashboard(
    "datacenter",
    "Datacenter",
    "Availability, current problems, hosts and VMs, capacity, the VRM and the emulator.",
    (variables.DATACENTER, variables.CLUSTERS),
    (_OVERVIEW, SERVICES_NOW, _FLEET, COPIES, _STATES, _CAPACITY, _HEAT, _CONTROL, _EMULATOR),
    FAULTS,
)
