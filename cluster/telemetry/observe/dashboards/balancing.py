"""Dashboard of balancing and power management: loads, moves by reason, and their effect."""

from __future__ import annotations

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.dashboard import Annotation, Dashboard, PanelRow
from cluster.telemetry.observe.marks import FAULTS
from cluster.telemetry.observe.panels import (
    WARN_ON_ANY,
    Colour,
    Heat,
    Lines,
    Stat,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    IN_CLUSTERS,
    Query,
    counted,
)
from cluster.telemetry.observe.tables import Bars
from cluster.telemetry.observe.vrm_gaps import NO_VRM

_READY = "fusion_vm_cpu_ready_seconds_total"

_NUMBERS = PanelRow(
    "Now",
    (
        Stat(
            "Unbalanced clusters",
            "Unbalanced clusters where DRS has found no useful migration for several plans.",
            (
                Query(
                    f"sum(fusion_vrm_balancing_unbalanced{{{IN_CLUSTERS}}})"
                    f" or 0 * max(fusion_vrm_generation{{{HERE}}})",
                    "clusters",
                ),
            ),
            Unit.NUMBER,
            thresholds=WARN_ON_ANY,
            absent=NO_VRM,
        ),
        Stat(
            "Largest imbalance",
            "Largest difference between a host's load and its cluster's mean.",
            (Query(f"max(fusion_vrm_balancing_load_distance_ratio{{{IN_CLUSTERS}}})", "distance"),),
            Unit.RATIO,
            absent=NO_VRM,
        ),
        Stat(
            "Awaiting approval",
            "Recommendations that can be applied ('fusion drs recommendations').",
            (
                Query(
                    f'sum(fusion_vrm_recommendations{{{IN_CLUSTERS}, state="open"}})',
                    "recommendations",
                ),
            ),
            Unit.NUMBER,
            thresholds=WARN_ON_ANY,
            absent=NO_VRM,
        ),
        Stat(
            "In progress",
            "Recommendations that are being applied.",
            (
                Query(
                    f'sum(fusion_vrm_recommendations{{{IN_CLUSTERS}, state="applied"}})',
                    "recommendations",
                ),
            ),
            Unit.NUMBER,
            absent=NO_VRM,
        ),
        Stat(
            "VMs migrated",
            "VMs migrated by DRS and DPM in the selected time range.",
            (Query(counted(f"fusion_vrm_balancing_moves_total{{{IN_CLUSTERS}}}"), "VMs"),),
            Unit.NUMBER,
        ),
        Stat(
            "Last plan",
            "Longest time since any cluster's last plan (emulated).",
            (
                Query(
                    f"max(fusion_vrm_clock_seconds{{{HERE}}} - on (datacenter) group_right ()"
                    f" fusion_vrm_balancing_last_plan_seconds{{{IN_CLUSTERS}}})",
                    "ago",
                ),
            ),
            Unit.DURATION,
            absent="None yet",
        ),
    ),
    features.BALANCING,
)

_LOADS = PanelRow(
    "Load",
    (
        Heat(
            "CPU demand by host",
            "VM CPU demand as a share of each host's capacity, from idle (green) to full (red). "
            "Balanced hosts have the same colour. Gaps mean that the host was off.",
            (
                Query(
                    f"fusion_host_cpu_demand_mhz{{{IN_CLUSTERS}}}"
                    f" / fusion_host_cpu_capacity_mhz{{{IN_CLUSTERS}}}",
                    "{{host}}",
                ),
            ),
            Unit.RATIO,
            width=24,
            height=10,
            most=1.0,
        ),
        Lines(
            "CPU ready",
            "Time that vCPUs spend waiting for a CPU, as a share of VM CPU demand, by cluster. "
            "DRS should reduce it.",
            (
                Query(
                    f"1 - sum by (cluster) (fusion_host_cpu_used_mhz{{{IN_CLUSTERS}}})"
                    f" / (sum by (cluster) (fusion_host_cpu_demand_mhz{{{IN_CLUSTERS}}}) > 0)",
                    "{{cluster}}",
                ),
            ),
            Unit.RATIO,
        ),
        Bars(
            "VMs with the most CPU ready time",
            "Emulated time that vCPUs spent waiting for a CPU in the selected time range.",
            (
                Query(
                    f"sum by (vm_name) (increase({_READY}{{{IN_CLUSTERS}}}[$__range]))",
                    "{{vm_name}}",
                ),
            ),
            Unit.SECONDS,
        ),
    ),
)

_MOVES = PanelRow(
    "Migrations",
    (
        Lines(
            "Load spread",
            "Mean host load in each cluster, its standard deviation, and the largest deviation "
            "from the mean, by the cluster's DRS criterion.",
            tuple(
                Query(
                    f"fusion_vrm_balancing_load_{name}_ratio{{{IN_CLUSTERS}}}",
                    f"{{{{cluster}}}} {name}",
                )
                for name in ("mean", "deviation", "distance")
            ),
            Unit.RATIO,
        ),
        Bars(
            "Migrations by reason",
            "VMs migrated in the selected time range.",
            (
                Query(
                    counted(f"fusion_vrm_balancing_moves_total{{{IN_CLUSTERS}}}", "reason"),
                    "{{reason}}",
                ),
            ),
            Unit.NUMBER,
        ),
        Stat(
            "Gain and cost",
            "Forecast effect of migrations in the selected time range: the CPU time that VMs gain "
            "until the next plan, lose on busier hosts, and lose while migrating (emulated "
            "seconds).",
            tuple(
                Query(counted(f"fusion_vrm_balancing_{name}_seconds_total{{{IN_CLUSTERS}}}"), name)
                for name in ("gain", "loss", "cost")
            ),
            Unit.SECONDS,
            width=12,
            height=6,
        ),
        Bars(
            "Recommendations",
            "Recommendations that finished in the selected time range. Expired ones were "
            "outdated, or replaced by a later plan.",
            (
                Query(
                    counted(f"fusion_vrm_recommendations_ended_total{{{IN_CLUSTERS}}}", "outcome"),
                    "{{outcome}}",
                ),
            ),
            Unit.NUMBER,
            height=6,
        ),
        Bars(
            "Plans",
            "Plans in the selected time range, by result.",
            (
                Query(
                    counted(
                        f"fusion_vrm_balancing_plans_total{{{IN_CLUSTERS}}}", "cluster, result"
                    ),
                    "{{cluster}} {{result}}",
                ),
            ),
            Unit.NUMBER,
            height=6,
        ),
        Bars(
            "DPM power actions",
            "Hosts powered on or off by DPM in the selected time range.",
            (
                Query(
                    counted(f"fusion_vrm_power_switches_total{{{IN_CLUSTERS}}}", "action, reason"),
                    "{{action}}: {{reason}}",
                ),
            ),
            Unit.NUMBER,
            height=6,
            absent="None",
        ),
    ),
    features.BALANCING,
)

_POWER = PanelRow(
    "Power management (DPM)",
    (
        Lines(
            "Hosts on and off",
            "Hosts that are in use, booting, on standby (powered off by DPM), or off for other "
            "reasons.",
            (
                Query(f'sum(fusion_vrm_hosts{{{IN_CLUSTERS}, state="normal"}})', "in use"),
                Query(f'sum(fusion_vrm_hosts{{{IN_CLUSTERS}, state="booting"}})', "booting"),
                Query(f"sum(fusion_vrm_hosts_standby{{{IN_CLUSTERS}}})", "standby"),
                Query(
                    f'sum(fusion_vrm_hosts{{{IN_CLUSTERS}, state="powered-off"}})'
                    f" - sum(fusion_vrm_hosts_standby{{{IN_CLUSTERS}}})",
                    "off",
                ),
            ),
            Unit.NUMBER,
            stacked=True,
            colours=(
                ("in use", Colour.GOOD),
                ("booting", Colour.BUSY),
                ("standby", Colour.TIME),
                ("off", Colour.IDLE),
            ),
        ),
        Lines(
            "Power",
            "Power draw by cluster, for hosts that have a power curve.",
            (
                Query(
                    f"sum by (cluster) (fusion_host_power_watts{{{IN_CLUSTERS}}})",
                    "{{cluster}}",
                ),
            ),
            Unit.WATTS,
            absent="Needs 'power' on hosts in the datacenter file",
        ),
        Lines(
            "Hibernation",
            "Hibernated VMs, which don't need a host, and VMs in any cluster that are overdue for "
            "a scheduled hibernation or wake-up.",
            (
                Query(f'sum(fusion_vrm_vms{{{IN_CLUSTERS}, state="hibernated"}})', "hibernated"),
                Query(f"sum by (action) (fusion_vrm_vms_due{{{HERE}}})", "to {{action}}"),
            ),
            Unit.NUMBER,
            width=24,
        ),
    ),
)

_UNBALANCED = Annotation(
    "DRS can't balance",
    f'ALERTS{{{HERE}, alertname="FusionClusterUnbalanced", alertstate="firing"}}',
    Colour.WARN,
    "{{cluster}} is unbalanced, and no migration would help",
)

BALANCING = Dashboard(
    "balancing",
    "DRS",
    "Host load, DRS migrations with their reasons and effects, and power management.",
    (variables.DATACENTER, variables.CLUSTERS),
    (_NUMBERS, _LOADS, _MOVES, _POWER),
    (*FAULTS, _UNBALANCED),
)
