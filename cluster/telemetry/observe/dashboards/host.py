"""Dashboard of one host: resources, state, and its VMs."""

from __future__ import annotations

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.host_states import HOST_STATE, HOSTS_NOW
from cluster.telemetry.observe.marks import FAULTS, migrations
from cluster.telemetry.observe.panels import (
    Heat,
    Lines,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    OF_HOST,
    Query,
    emulated_rate,
)
from cluster.telemetry.observe.tables import Column, Table
from cluster.telemetry.observe.vm_states import vms_now

_OFF = "The host is off or not responding"
_NOT_HERE = "Not available on this host"
_NO_VM = "No VMs ran on this host in this time range"


def _disk_operations(what: str) -> Query:
    """Return the IOPS of the host's VMs; 0 while those with a disk load are elsewhere."""
    of_vms = f"fusion_vm_disk_{what}_iops{{{OF_HOST}}}"
    has_had_any = f"last_over_time({of_vms}[$__range] @ end())"
    idle = f"0 * max(fusion_host_up{{{OF_HOST}}} == 1) and on () {has_had_any}"
    return Query(f"sum({of_vms}) or {idle}", what)


#: Its first four panels fill the first screen.
_OVERVIEW = PanelRow(
    "Host $host",
    (
        Lines(
            "CPU",
            "Host capacity available to VMs, guest demand before limits, and usage.",
            tuple(
                Query(f"fusion_host_cpu_{what}_mhz{{{OF_HOST}}} * 1e6", what)
                for what in ("capacity", "demand", "used")
            ),
            Unit.HERTZ,
            height=6,
            absent=_OFF,
        ),
        Lines(
            "Memory",
            "Host memory available to VMs, and memory allocated to them.",
            (
                Query(f"fusion_host_memory_bytes{{{OF_HOST}}}", "capacity"),
                Query(f"fusion_host_memory_used_bytes{{{OF_HOST}}}", "allocated"),
            ),
            Unit.BYTES,
            height=6,
            absent=_OFF,
        ),
        Lines(
            "Network",
            "Data sent and received over all of the host's uplinks, per emulated second.",
            tuple(
                Query(f"8 * sum(fusion_uplink_{what}_bytes_per_second{{{OF_HOST}}})", what)
                for what in ("sent", "received")
            ),
            Unit.BITS_PER_SECOND,
            height=6,
            absent="No uplinks reported in this time range",
            needs=features.NETWORKS,
        ),
        Lines(
            "Disk",
            "Reads and writes per second that the host's guests demand and get.",
            (_disk_operations("wanted"), _disk_operations("served")),
            Unit.PER_SECOND,
            height=6,
            absent="No VMs with disk load ran on this host in this time range",
            needs=features.DISK_LOAD,
        ),
        HOST_STATE,
        Table(
            "Hardware",
            "The host's fixed properties.",
            (
                Column(
                    f"fusion_host_memory_bytes{{{OF_HOST}}}"
                    f" * on (host) group_right () fusion_host_info{{{OF_HOST}}}",
                    "memory",
                    Unit.BYTES,
                ),
            ),
            height=4,
            absent=_OFF,
            labels=("cluster", "rack", "cores", "core_mhz", "cpu_generation"),
            widths={"cores": 70, "core_mhz": 70, "memory": 90},
        ),
        vms_now("VMs on this host", OF_HOST, "No VMs on this host, or it is not responding"),
        Lines(
            "Heartbeat age",
            "Time since the last heartbeat, while the host is in use (emulated seconds). It stays "
            "below one interval if heartbeats arrive on time.",
            (Query(f"host:fusion_heartbeat_age:seconds{{{OF_HOST}}}", "{{host}}"),),
            Unit.SECONDS,
            absent=_OFF,
        ),
        Lines(
            "VMs",
            "VMs on the host, excluding stopped ones.",
            (Query(f"fusion_host_vms{{{OF_HOST}}}", "{{host}}"),),
            Unit.NUMBER,
            absent=_OFF,
        ),
    ),
)

_UTILISATION = PanelRow(
    "Utilisation",
    (
        Lines(
            "CPU utilisation",
            "Share of the host's CPU capacity that its VMs are using.",
            (Query(f"host:fusion_cpu_utilisation:ratio{{{OF_HOST}}}", "{{host}}"),),
            Unit.RATIO,
            most=1.0,
            absent=_OFF,
        ),
        Lines(
            "Memory utilisation",
            "Share of the host's memory that is allocated to its VMs.",
            (Query(f"host:fusion_memory_utilisation:ratio{{{OF_HOST}}}", "{{host}}"),),
            Unit.RATIO,
            most=1.0,
            absent=_OFF,
        ),
        Heat(
            "CPU usage by VM",
            "One row per VM on the host, showing its CPU usage relative to the busiest VM.",
            (
                Query(
                    f"max by (vm_name) (fusion_vm_cpu_used_mhz{{{OF_HOST}}}) * 1e6",
                    "{{vm_name}}",
                ),
            ),
            Unit.HERTZ,
            absent=_NO_VM,
        ),
        Lines(
            "CPU ready",
            "Share of time that vCPUs on this host spend waiting for a CPU.",
            (
                Query(
                    emulated_rate(f"fusion_vm_cpu_ready_seconds_total{{{OF_HOST}}}")
                    + f" / sum(fusion_vm_vcpus{{{OF_HOST}}})",
                    "waiting",
                ),
            ),
            Unit.RATIO,
            absent=_NO_VM,
        ),
    ),
)

_OVERCOMMIT = PanelRow(
    "Overcommitted memory",
    (
        Lines(
            "Physical memory in use",
            "Share of physical memory used by VMs on overcommitted hosts.",
            (
                Query(
                    f"fusion_host_frames_used_bytes{{{OF_HOST}}}"
                    f" / fusion_host_frames_bytes{{{OF_HOST}}}",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
            most=1.0,
            absent=_NOT_HERE,
        ),
        Lines(
            "Reclaimed memory",
            "Memory that overcommitted hosts reclaim from their VMs, by mechanism.",
            (
                Query(
                    f"fusion_host_memory_reclaimed_bytes{{{OF_HOST}}}",
                    "{{mechanism}}",
                ),
            ),
            Unit.BYTES,
            absent=_NOT_HERE,
        ),
        Lines(
            "Time lost by guests",
            "Share of time that the host's slowest VM loses because its memory was reclaimed.",
            (
                Query(
                    f"max by (host) (fusion_vm_memory_lost_ratio{{{OF_HOST}}})",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
            absent=_NOT_HERE,
        ),
    ),
    features.OVERCOMMIT,
)

_NUMA = PanelRow(
    "NUMA",
    (
        Lines(
            "NUMA node demand",
            "CPU demand as a share of each NUMA node's capacity, on hosts with several nodes.",
            (
                Query(
                    f"fusion_host_numa_cpu_demand_mhz{{{OF_HOST}}}"
                    f" / fusion_host_numa_cpu_mhz{{{OF_HOST}}}",
                    "node {{node}}",
                ),
            ),
            Unit.RATIO,
            absent=_NOT_HERE,
        ),
        Lines(
            "Time lost to remote memory",
            "Share of CPU time that the host's slowest VM spends waiting for remote or contended "
            "memory.",
            (
                Query(
                    f"max by (host) (fusion_vm_numa_lost_ratio{{{OF_HOST}}})",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
            absent=_NOT_HERE,
        ),
    ),
    features.NUMA,
)

_GPUS = PanelRow(
    "GPUs",
    (
        Lines(
            "GPUs",
            "GPUs that VMs demand and get, by mode: shared, or passed through to a single VM.",
            (
                Query(f"fusion_vrm_host_gpus_wanted{{{OF_HOST}}}", "{{use}} demanded"),
                Query(f"fusion_vrm_host_gpus_used{{{OF_HOST}}}", "{{use}} used"),
            ),
            Unit.NUMBER,
            width=24,
            absent=_NOT_HERE,
        ),
    ),
    features.GPUS,
)

_ALL = PanelRow("All hosts", (HOSTS_NOW,))

HOST = Dashboard(
    "host",
    "Host",
    "One host: CPU, memory, network, disk, state and VMs.",
    (variables.DATACENTER, variables.CLUSTERS, variables.HOST),
    (_OVERVIEW, _UTILISATION, _OVERCOMMIT, _NUMA, _GPUS, _ALL),
    (*FAULTS, migrations(f'{HERE}, source="$host"', f'{HERE}, destination="$host"')),
)
