"""Dashboard of balancing and power management: loads, moves by reason, and their effect."""

from __future__ import annotations

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.dashboard import Annotation, Dashboard, PanelRow
from cluster.telemetry.observe.marks import FAULTS
from cluster.telemetry.observe.panels import (
    ANY_IS_WORTH_A_LOOK,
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
            "Clusters that are unbalanced although no move has helped for several plans.",
            (
                Query(
                    f"sum(fusion_vrm_balancing_unbalanced{{{IN_CLUSTERS}}})"
                    f" or 0 * max(fusion_vrm_generation{{{HERE}}})",
                    "clusters",
                ),
            ),
            Unit.NUMBER,
            thresholds=ANY_IS_WORTH_A_LOOK,
            absent=NO_VRM,
        ),
        Stat(
            "Largest imbalance",
            "Largest difference between the load of a host and the mean of its cluster.",
            (Query(f"max(fusion_vrm_balancing_load_distance_ratio{{{IN_CLUSTERS}}})", "distance"),),
            Unit.RATIO,
            absent=NO_VRM,
        ),
        Stat(
            "Waiting for an operator",
            "Recommendations that can be applied ('fusion drs recommendations').",
            (
                Query(
                    f'sum(fusion_vrm_recommendations{{{IN_CLUSTERS}, state="open"}})',
                    "recommendations",
                ),
            ),
            Unit.NUMBER,
            thresholds=ANY_IS_WORTH_A_LOOK,
            absent=NO_VRM,
        ),
        Stat(
            "In progress",
            "Recommendations that are being carried out.",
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
            "VMs moved",
            "VMs that balancing and power management have moved in the selected time range.",
            (Query(counted(f"fusion_vrm_balancing_moves_total{{{IN_CLUSTERS}}}"), "VMs"),),
            Unit.NUMBER,
        ),
        Stat(
            "Last plan",
            "Time since the last plan of a cluster, the longest of all (emulated).",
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
    "Loads",
    (
        Heat(
            "CPU demand by host",
            "CPU demand of the VMs as a share of each host's capacity, from idle (green) to full "
            "(red). Balanced hosts have the same colour; a host that is off has gaps.",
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
            "Time that vCPUs wait for capacity, as a share of the CPU time that VMs demand, by "
            "cluster. Balancing should lower it.",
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
            "Emulated time for which vCPUs have waited for capacity in the selected time range.",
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
    "Moves",
    (
        Lines(
            "Spread of loads",
            "Mean load of the hosts of each cluster, standard deviation, and largest distance from "
            "the mean, by the criterion that the cluster balances.",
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
            "Moves by reason",
            "VMs that were moved in the selected time range.",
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
            "CPU time that VMs gain by the moves of the selected time range until the next plan, "
            "lose on busier hosts, and lose by the migrations, as forecast (emulated seconds).",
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
            "Recommendations that have ended in the selected time range. Expired recommendations "
            "were outdated, or were dropped by a later plan.",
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
            "Hosts switched",
            "Hosts that power management has switched on or off in the selected time range.",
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
    "Power management",
    (
        Lines(
            "Hosts on and off",
            "Hosts in use, hosts that boot, hosts on standby, which power management has switched "
            "off, and others that are off.",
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
            "Power that hosts draw, by cluster, where their power curves are known.",
            (
                Query(
                    f"sum by (cluster) (fusion_host_power_watts{{{IN_CLUSTERS}}})",
                    "{{cluster}}",
                ),
            ),
            Unit.WATTS,
            absent="Needs 'power' of hosts in the datacenter file",
        ),
        Lines(
            "Hibernation",
            "Hibernated VMs, which need no host, and the VMs of all clusters that are overdue to "
            "hibernate or to wake by their plans.",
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
    "Balancing does not help",
    f'ALERTS{{{HERE}, alertname="FusionClusterUnbalanced", alertstate="firing"}}',
    Colour.WARN,
    "{{cluster}} is unbalanced, and no move helps",
)

BALANCING = Dashboard(
    "balancing",
    "Balancing",
    "Loads of hosts, moves with their reasons, their effect, and power management.",
    (variables.DATACENTER, variables.CLUSTERS),
    (_NUMBERS, _LOADS, _MOVES, _POWER),
    (*FAULTS, _UNBALANCED),
)
