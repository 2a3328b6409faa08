"""Dashboard of one VM: resources, hosts, and the view of its clients."""

from __future__ import annotations

from dataclasses import replace

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.dashboards.availability_graph import VM_AVAILABILITY_GRAPH
from cluster.telemetry.observe.dashboards.outages import OF_THIS_VM, down_now, downtime_by_cause
from cluster.telemetry.observe.marks import FAULTS, migrations, restarts
from cluster.telemetry.observe.panels import (
    Lines,
    States,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    IN_CLUSTERS,
    OF_VM,
    Query,
    emulated_rate,
)
from cluster.telemetry.observe.request_shares import UNSENT
from cluster.telemetry.observe.vm_states import (
    REQUEST_OUTCOME_COLOURS,
    SHOWN_VM_STATES,
    restarted_vms,
    vm_states,
    vms_now,
)

_NOT_RUNNING = "No host reported this VM in this time range"
_NO_DISK_LOAD = "This VM had no 'disk' load in this time range"
_NO_TRAFFIC = "No traffic on this VM's ports"


def _traffic(direction: str, by: str = "") -> str:
    """Return the bits per emulated second that the VM has ``sent`` or ``received``."""
    return "8 * " + emulated_rate(f"fusion_port_{direction}_bytes_total{{{OF_VM}}}", by)


#: Its first four panels fill the first screen.
_OVERVIEW = PanelRow(
    "VM $vm",
    (
        Lines(
            "CPU",
            "Guest demand before limits, and usage.",
            (
                Query(f"fusion_vm_cpu_demand_mhz{{{OF_VM}}} * 1e6", "demand"),
                Query(f"fusion_vm_cpu_used_mhz{{{OF_VM}}} * 1e6", "used"),
            ),
            Unit.HERTZ,
            height=6,
            absent=_NOT_RUNNING,
        ),
        Lines(
            "Memory",
            "The VM's memory size, whether or not the guest uses it, and the amount that an "
            "overcommitted host has reclaimed by ballooning and swapping.",
            (
                Query(f"fusion_vm_memory_bytes{{{OF_VM}}}", "size"),
                Query(f"fusion_vm_memory_reclaimed_bytes{{{OF_VM}}}", "reclaimed"),
            ),
            Unit.BYTES,
            height=6,
            absent=_NOT_RUNNING,
        ),
        Lines(
            "Network",
            "Data sent and received on all of the VM's ports, per emulated second.",
            tuple(Query(_traffic(what), what) for what in ("sent", "received")),
            Unit.BITS_PER_SECOND,
            height=6,
            absent=_NO_TRAFFIC,
            needs=features.NETWORKS,
        ),
        Lines(
            "Disk",
            "Reads and writes per second that the guest demands and gets, across all its volumes.",
            tuple(
                Query(f"fusion_vm_disk_{what}_iops{{{OF_VM}}}", what)
                for what in ("wanted", "served")
            ),
            Unit.PER_SECOND,
            height=6,
            absent=_NO_DISK_LOAD,
            needs=features.DISK_LOAD,
        ),
        States(
            "State on each host",
            "The VM's state as reported by its hosts. After a migration or a restart, it "
            "continues in another host's row. Gaps mean that it was not on any host.",
            (Query(vm_states(OF_VM), "{{host}}"),),
            Unit.STATE,
            height=5,
            absent=_NOT_RUNNING,
            states=SHOWN_VM_STATES,
        ),
        VM_AVAILABILITY_GRAPH,
        replace(down_now(OF_THIS_VM), height=3, absent="No ongoing outage"),
        replace(restarted_vms(OF_VM), height=5),
        replace(downtime_by_cause("Downtime by cause", OF_THIS_VM), height=5),
    ),
)

_PROCESSORS = PanelRow(
    "CPU",
    (
        Lines(
            "CPU ready",
            "Share of time that the VM's vCPUs spend waiting for a CPU.",
            (
                Query(
                    emulated_rate(f"fusion_vm_cpu_ready_seconds_total{{{OF_VM}}}")
                    + f" / max(fusion_vm_vcpus{{{OF_VM}}})",
                    "waiting",
                ),
            ),
            Unit.RATIO,
        ),
        Lines(
            "vCPUs",
            "Number of vCPUs. It can be changed by a command, or follow the load.",
            (Query(f"max by (vm_name) (fusion_vm_vcpus{{{OF_VM}}})", "{{vm_name}}"),),
            Unit.NUMBER,
        ),
        Lines(
            "Quality of service",
            "The VM's CPU reservation, and its limit if it has one.",
            (
                Query(
                    f"max by (vm_name) (fusion_vm_cpu_reservation_mhz{{{OF_VM}}}) * 1e6",
                    "reservation",
                ),
                Query(
                    f"max by (vm_name) (fusion_vm_cpu_limit_mhz{{{OF_VM}}}) * 1e6",
                    "limit",
                ),
            ),
            Unit.HERTZ,
        ),
        Lines(
            "Shares",
            "Weight relative to other VMs on the same host under CPU contention.",
            (Query(f"max by (vm_name) (fusion_vm_cpu_shares{{{OF_VM}}})", "{{vm_name}}"),),
            Unit.NUMBER,
        ),
    ),
)

_NO_CLIENT = "This VM hasn't responded to any client"
_OF_CLIENTS = f'{HERE}, vm="$vm"'

_CLIENTS = PanelRow(
    "Clients",
    (
        Lines(
            "Responses",
            "Client requests by outcome. Every outcome except 'answered' counts against "
            "availability.",
            (
                Query(
                    "sum by (outcome)"
                    f" (rate(fusion_client_requests_total{{{_OF_CLIENTS}}}[$__rate_interval]))",
                    "{{outcome}}",
                ),
                Query(f"sum(rate({UNSENT}{{{_OF_CLIENTS}}}[$__rate_interval]))", "unsent"),
            ),
            Unit.PER_SECOND,
            colours=REQUEST_OUTCOME_COLOURS,
            absent=_NO_CLIENT,
        ),
        Lines(
            "Latency",
            "Request latency, 99th percentile (emulated seconds).",
            (
                Query(
                    "histogram_quantile(0.99, sum by (le) (rate("
                    f"fusion_client_latency_seconds_bucket{{{_OF_CLIENTS}}}[$__rate_interval])))",
                    "p99",
                ),
            ),
            Unit.SECONDS,
            absent=_NO_CLIENT,
        ),
    ),
    features.CLIENTS,
)

_SCHEDULING = PanelRow(
    "Scheduling",
    (
        Lines(
            "Busy vCPU speed",
            "Relative to a dedicated core with local memory, on hosts with hyper-threads, a "
            "scheduler or NUMA nodes.",
            (Query(f"min by (vm_name) (fusion_vm_cpu_speed_ratio{{{OF_VM}}})", "{{vm_name}}"),),
            Unit.RATIO,
            absent="Not available on this VM's host",
        ),
        Lines(
            "Scheduling latency",
            "Mean time from a vCPU waking until it runs, on hosts with hyper-threads, a scheduler "
            "or NUMA nodes (emulated seconds).",
            (Query(f"max by (vm_name) (fusion_vm_cpu_wake_seconds{{{OF_VM}}})", "{{vm_name}}"),),
            Unit.SECONDS,
            absent="Not available on this VM's host",
        ),
    ),
    features.SCHEDULING,
)

_DISK = PanelRow(
    "Disk",
    (
        Lines(
            "IOPS by volume",
            "Reads and writes per second that the guest gets from each volume.",
            (Query(f"fusion_vm_volume_served_iops{{{OF_VM}}}", "volume {{volume}}"),),
            Unit.PER_SECOND,
            width=24,
            absent=_NO_DISK_LOAD,
        ),
    ),
    features.DISK_LOAD,
)

_NETWORK = PanelRow(
    "Network",
    (
        Lines(
            "Port traffic",
            "Data sent and received on each of the VM's ports, per emulated second.",
            tuple(
                Query(_traffic(what, "port"), f"{{{{port}}}} {what}")
                for what in ("sent", "received")
            ),
            Unit.BITS_PER_SECOND,
            absent=_NO_TRAFFIC,
        ),
        Lines(
            "Refused requests",
            "Requests per second to the VM that the switch blocked, by port and reason.",
            (
                Query(
                    emulated_rate(f"fusion_port_refused_requests_total{{{OF_VM}}}", "port, reason"),
                    "{{port}}: {{reason}}",
                ),
            ),
            Unit.PER_SECOND,
            absent="None",
        ),
    ),
    features.NETWORKS,
)

_ALL = PanelRow("All VMs", (vms_now("VMs", IN_CLUSTERS, "No hosts are reporting VMs"),))

VM = Dashboard(
    "vm",
    "VM",
    "One VM: CPU, memory, network, disk, state, hosts and clients.",
    (variables.DATACENTER, variables.CLUSTERS, variables.VM),
    (_OVERVIEW, _CLIENTS, _PROCESSORS, _DISK, _NETWORK, _SCHEDULING, _ALL),
    (*FAULTS, restarts(OF_VM), migrations(OF_VM)),
)
