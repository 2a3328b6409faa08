"""Recording rules: series for alerts and dashboards, named ``level:metric:operation``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from cluster.telemetry.observe.alerts import last_states
from cluster.telemetry.observe.alerts.causes import RECENT_TRIGGER
from cluster.telemetry.observe.request_shares import REQUESTS, answered_share
from cluster.telemetry.observe.timing import Timing, over_window


@dataclass(frozen=True, slots=True)
class Recording:
    """A series that Prometheus computes at every evaluation."""

    record: str
    expression: str
    labels: Mapping[str, str] = field(default_factory=dict)

    def document(self) -> dict[str, object]:
        """Return the rule in the format of a rule file."""
        labels = {"labels": dict(self.labels)} if self.labels else {}
        return {"record": self.record, "expr": self.expression, **labels}


def recordings(datacenter: str, timing: Timing) -> tuple[Recording, ...]:
    """Return the recording rules of ``datacenter``."""
    of = f'datacenter="{datacenter}"'
    window = timing.texts.window
    by_cluster = "sum by (datacenter, cluster)"
    by_client = "sum by (datacenter, client, vm)"
    # Only overcommitted hosts have frames. On others, VMs use what the host counts for them.
    physical_memory = (
        f"{by_cluster} (fusion_host_frames_bytes{{{of}}} or fusion_host_memory_bytes{{{of}}})"
    )
    nothing = f"0 * fusion_host_vms{{{of}}}"  # gives a cluster without VMs a sum
    is_on = f"fusion_host_up{{{of}}} == 1"
    has_stopped = f"last_over_time(fusion_host_up{{{of}}}[{window}]) unless {is_on}"
    clock = f"fusion_vrm_clock_seconds{{{of}}}"
    # Alerts of an outage go on for a window after its end, and for some scrapes more.
    times = f"fusion_time_seconds{{{of}}}[{window}]"
    two_windows_ago = f"min_over_time({times} offset {window}) or min_over_time({times})"
    demand = f"fusion_vm_cpu_demand_mhz{{{of}}}"
    demand_within_limit = f"((fusion_vm_cpu_limit_mhz{{{of}}} < {demand} or {demand}) > 0)"
    return (
        Recording(
            "host:fusion_cpu_utilisation:ratio",
            f"fusion_host_cpu_used_mhz{{{of}}} / fusion_host_cpu_capacity_mhz{{{of}}}",
        ),
        Recording(
            # Share of its demand that the worst VM lacks: CPU ready time, less that of its limit.
            "host:fusion_cpu_contention:ratio",
            "max by (datacenter, cluster, host)"
            f" (1 - fusion_vm_cpu_used_mhz{{{of}}} / {demand_within_limit} or {nothing})",
        ),
        Recording(
            "host:fusion_memory_utilisation:ratio",
            f"fusion_host_memory_used_bytes{{{of}}} / fusion_host_memory_bytes{{{of}}}",
        ),
        Recording(
            "cluster:fusion_cpu_utilisation:ratio",
            f"{by_cluster} (fusion_host_cpu_used_mhz{{{of}}})"
            f" / {by_cluster} (fusion_host_cpu_capacity_mhz{{{of}}})",
        ),
        Recording(
            "cluster:fusion_memory_utilisation:ratio",
            f"{by_cluster} (fusion_host_memory_used_bytes{{{of}}})"
            f" / {by_cluster} (fusion_host_memory_bytes{{{of}}})",
        ),
        Recording(
            "cluster:fusion_vcpus_per_core:ratio",
            f"{by_cluster} (fusion_vm_vcpus{{{of}}} or {nothing})"
            f" / {by_cluster} (fusion_host_cores{{{of}}} and {is_on})",
        ),
        Recording(
            "cluster:fusion_memory_commitment:ratio",
            f"{by_cluster} (fusion_vm_memory_bytes{{{of}}} or {nothing}) / {physical_memory}",
        ),
        Recording(
            "cluster:fusion_physical_memory_utilisation:ratio",
            f"{by_cluster} (fusion_host_frames_used_bytes{{{of}}}"
            f" or fusion_host_memory_used_bytes{{{of}}}) / {physical_memory}",
        ),
        Recording(
            "datastore:fusion_space_utilisation:ratio",
            f"fusion_datastore_allocated_bytes{{{of}}} / fusion_datastore_capacity_bytes{{{of}}}",
        ),
        Recording(
            # Share of the operations that guests want and get; absent where they want none.
            "array:fusion_guest_service:ratio",
            f"sum by (datacenter, array) (fusion_datastore_guest_served_iops{{{of}}})"
            f" / (sum by (datacenter, array) (fusion_datastore_guest_wanted_iops{{{of}}}) > 0)",
        ),
        Recording(
            # Only of hosts in use: lost ones have an alert of their own. Prometheus misses a dead
            # host long before the VRM does.
            "host:fusion_heartbeat_age:seconds",
            "sum by (datacenter, cluster, rack, host)"
            f" (fusion_vrm_clock_seconds{{{of}}} - on (datacenter) group_right ()"
            f" fusion_vrm_host_last_heartbeat_seconds{{{of}}})"
            " and on (datacenter, host)"
            f' fusion_vrm_host_state{{{of},state=~"normal|maintenance"}}'
            f" unless on (host) ({has_stopped})",
        ),
        Recording(
            # That of the busier direction. A failed uplink has none.
            "uplink:fusion_utilisation:ratio",
            f"(fusion_uplink_sent_bytes_per_second{{{of}}}"
            f" > fusion_uplink_received_bytes_per_second{{{of}}}"
            f" or fusion_uplink_received_bytes_per_second{{{of}}})"
            f" / (fusion_uplink_capacity_bytes_per_second{{{of}}} > 0)",
        ),
        Recording(
            "host:fusion_dom0_utilisation:ratio",
            f"fusion_host_dom0_demand_cores{{{of}}}"
            f" / (fusion_host_dom0_capacity_cores{{{of}}} > 0)",
        ),
        Recording(
            "client:fusion_availability:ratio",
            f"{answered_share(by_client, of, window)} and {by_client} ({REQUESTS}{{{of}}})",
        ),
        Recording(
            # One series, whichever node of the VRM is active.
            "service:fusion_lost:seconds",
            f"max by (datacenter, service) (fusion_service_lost_seconds_total{{{of}}})",
        ),
        Recording(
            RECENT_TRIGGER,
            f'fusion_outage_last_down_seconds{{{of},cause!="no-answer"}}'
            f" >= scalar(min({two_windows_ago}))",
        ),
        Recording(
            # Emulated seconds per second: 0 in a pause.
            "datacenter:fusion_clock:rate",
            f"max by (datacenter) ({over_window('deriv', clock, window)})",
        ),
        *(Recording(*each) for each in last_states(datacenter, timing)),
    )
