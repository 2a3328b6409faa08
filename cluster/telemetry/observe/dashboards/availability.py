"""Dashboard of availability and chaos: failures, recovery, and the effect on clients."""

from __future__ import annotations

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.dashboards.availability_graph import AVAILABILITY_GRAPH
from cluster.telemetry.observe.dashboards.firing import SEVERITIES, firing
from cluster.telemetry.observe.dashboards.outages import (
    OF_VMS,
    SERVICE_CAUSES,
    WAITS_BY_CAUSE,
    down_now,
    downtime_by_cause,
)
from cluster.telemetry.observe.dashboards.real_programs import REAL_PROGRAMS
from cluster.telemetry.observe.dashboards.trouble import (
    OBJECTIVES,
)
from cluster.telemetry.observe.host_states import (
    host_states,
)
from cluster.telemetry.observe.marks import FAULTS, restarts
from cluster.telemetry.observe.panels import (
    ANY_IS_WORTH_A_LOOK,
    Colour,
    Lines,
    Palette,
    Stat,
    States,
    Threshold,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    IN_CLUSTERS,
    IN_CLUSTERS_OR_NONE,
    SCRAPED,
    Query,
    counted,
    of_selected_agents,
)
from cluster.telemetry.observe.request_shares import REQUESTS, UNSENT, answered_share
from cluster.telemetry.observe.tables import Bars
from cluster.telemetry.observe.vm_states import (
    OUTCOMES,
    restarted_vms,
)
from cluster.telemetry.observe.vrm_gaps import NO_VRM, VRM_IS_SILENT, with_unknown_state
from fusion.policy.sites import SiteRole

_RAISED = "fusion_vrm_alarm_raised_seconds"

_NOTICES = f"increase(fusion_agent_notices_total{{{HERE}}}[$__range])"
_RESTARTING = f'fusion_vrm_vm_down{{{IN_CLUSTERS}, reason="restarting"}}'

_OVERVIEW = PanelRow(
    "Overview",
    (
        AVAILABILITY_GRAPH,
        Stat(
            "Experiments running",
            "Chaos experiments in progress, which cause failures on purpose.",
            (Query(f"sum(fusion_experiment_running{{{HERE}}}) or vector(0)", "experiments"),),
            Unit.NUMBER,
            thresholds=(Threshold(1, Colour.BUSY),),
        ),
        Stat(
            "Answered",
            "Answered share of the clients' requests that were due, in the selected time range.",
            (Query(answered_share("sum", HERE, "$__range"), "answered"),),
            Unit.RATIO,
            absent="No 'clients'",
        ),
        Stat(
            "Longest gap",
            "Longest time without an answer for any client, since the gateway started (emulated).",
            (Query(f"max(fusion_client_longest_gap_seconds{{{HERE}}})", "gap"),),
            Unit.SECONDS,
            absent="No 'clients'",
        ),
        Stat(
            "Failing over",
            "VMs that were lost and are not running again yet.",
            (Query(f"sum(fusion_vrm_failovers_under_way{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            thresholds=ANY_IS_WORTH_A_LOOK,
            absent=NO_VRM,
        ),
        Stat(
            "Waiting for a restart",
            "VMs that are fenced and wait for a restart, for capacity or for management.",
            (Query(f"sum(fusion_vrm_restarts_waiting{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            thresholds=ANY_IS_WORTH_A_LOOK,
            absent=NO_VRM,
        ),
        Stat(
            "Starts of the VRM",
            "Number of starts of the VRM; above 1, it has restarted.",
            (Query(f"max(fusion_vrm_generation{{{HERE}}})", "starts"),),
            Unit.NUMBER,
            thresholds=(Threshold(2, Colour.WARN),),
            absent=NO_VRM,
        ),
    ),
)

_CLIENTS = PanelRow(
    "Clients",
    (
        Lines(
            "Requests by outcome",
            "Outcomes of the requests of all clients. Unsent ones were due while they waited.",
            (
                Query(
                    f"sum by (outcome) (rate({REQUESTS}{{{HERE}}}[$__rate_interval]))",
                    "{{outcome}}",
                ),
                Query(f"sum(rate({UNSENT}{{{HERE}}}[$__rate_interval]))", "unsent"),
            ),
            Unit.PER_SECOND,
            stacked=True,
            colours=OUTCOMES,
        ),
        Lines(
            "Latency",
            "Time from a request to its answer, over all clients (emulated seconds).",
            tuple(
                Query(
                    f"histogram_quantile({quantile}, sum by (le) (rate("
                    f"fusion_client_latency_seconds_bucket{{{HERE}}}[$__rate_interval])))",
                    name,
                )
                for quantile, name in ((0.5, "p50"), (0.99, "p99"))
            ),
            Unit.SECONDS,
        ),
        Lines(
            "Availability by client",
            "Answered share of each client's requests that were due, over the last minutes.",
            (Query(f"client:fusion_availability:ratio{{{HERE}}}", "{{client}}"),),
            Unit.RATIO,
            most=1.0,
            lowest=True,
        ),
        Lines(
            "Time since the last answer",
            "Time since each client's last answer (emulated seconds): slopes are outages.",
            (Query(f"fusion_client_answer_age_seconds{{{HERE}}}", "{{client}}"),),
            Unit.SECONDS,
        ),
    ),
    features.CLIENTS,
)

_SERVICES = PanelRow(
    "Services",
    (
        OBJECTIVES,
        Lines(
            "Service downtime",
            "Downtime, weighted by the share of users affected, since the launch (emulated).",
            (Query(f"fusion_service_lost_seconds_total{{{HERE}}}", "{{service}}"),),
            Unit.DURATION,
        ),
        SERVICE_CAUSES,
    ),
    features.SERVICES,
)

_GUEST_CLUSTERS = PanelRow(
    "Guest clusters",
    (
        Lines(
            "Members of guest clusters",
            "Members by role. A guest cluster needs an active one, and another one to take over.",
            (Query(f"fusion_guest_cluster_members{{{HERE}}} > 0", "{{guest_cluster}}: {{state}}"),),
            Unit.NUMBER,
        ),
        Bars(
            "Takeovers in guest clusters",
            "Takeovers in the selected time range, also planned ones; where all members write, "
            "evictions.",
            (
                Query(
                    counted(f"fusion_guest_cluster_takeovers_total{{{HERE}}}", "guest_cluster"),
                    "{{guest_cluster}}",
                ),
            ),
            Unit.NUMBER,
        ),
    ),
    features.GUEST_CLUSTERS,
)

_PLATFORM = PanelRow(
    "Recovery",
    (
        down_now(IN_CLUSTERS_OR_NONE),
        WAITS_BY_CAUSE,
        downtime_by_cause("Downtime of VMs by cause", OF_VMS),
        host_states(width=12),
        States(
            "Unresponsive processes",
            "Times at which processes did not respond to scrapes.",
            (Query(f"1 - (up{{{SCRAPED}}} == 0)", "{{process}}"),),
            Unit.STATE,
            absent="All have answered",
            states=(("answers", Colour.GOOD), ("no metrics", Colour.BAD)),
        ),
        States(
            "Management and quorum",
            "Times at which management was down, a host had no quorum, or a host had yet to return "
            "from a reset by its watchdog. While the VRM is not responding, quorum is unknown.",
            (
                Query(f"fusion_vrm_host_no_quorum{{{IN_CLUSTERS}}}", "{{host}} has no quorum"),
                Query(
                    f'1 + 0 * {_RAISED}{{{HERE}, alarm="host.watchdog-reset"}}',
                    "{{host}} was reset",
                ),
                Query(f"max(fusion_vrm_management_down{{{HERE}}}) == 1", "management is down"),
                Query(VRM_IS_SILENT, "the VRM is not responding"),
            ),
            Unit.STATE,
            width=24,
            height=6,
            absent="Neither was lost",
            states=(("no", Colour.GOOD), ("yes", Colour.BAD)),
        ),
        States(
            "Alerts",
            "Firing alerts over time, with their subjects; the most urgent count as highest.",
            (Query(firing(), "{{name}} {{about}}"),),
            Unit.STATE,
            width=24,
            height=12,
            absent="No alert has fired",
            states=SEVERITIES,
        ),
        Lines(
            "VMs failing over",
            "VMs that were lost and are not running again yet.",
            (
                Query(
                    f"count({_RESTARTING}) or 0 * max(fusion_vrm_generation{{{HERE}}})", "under way"
                ),
            ),
            Unit.NUMBER,
        ),
        restarted_vms(HERE),
        Bars(
            "Failovers",
            "Failovers that ended in the selected time range, by cause and outcome.",
            (
                Query(
                    counted(f"fusion_vrm_failovers_total{{{HERE}}}", "cause, outcome") + " > 0",
                    "{{cause}}: {{outcome}}",
                ),
            ),
            Unit.NUMBER,
            height=6,
            absent="None",
        ),
        Bars(
            "Automatic actions of hosts",
            "Events that hosts have reported in the selected time range, such as frozen VMs.",
            (Query(f"round(sum by (kind) {of_selected_agents(_NOTICES)}) > 0", "{{kind}}"),),
            Unit.NUMBER,
            absent="None",
            height=6,
        ),
    ),
)


def _takeovers(extreme: str) -> str:
    return (
        f"{extreme}_over_time((max by (pair, kind) (fusion_node_takeovers_total{{{HERE}}}))"
        "[$__range:$__interval])"
    )


_PAIRS = PanelRow(
    "Standbys of the VRM and of arrays",
    (
        States(
            "Roles of nodes",
            "Role of each node over time; gaps show that it did not respond.",
            (
                Query(
                    f'sum by (node) (fusion_node_state{{{HERE}, state="standby"}})'
                    f' + 2 * sum by (node) (fusion_node_state{{{HERE}, state="paired"}})'
                    f' + 3 * sum by (node) (fusion_node_state{{{HERE}, state=~"alone|arming"}})',
                    "{{node}}",
                ),
            ),
            Unit.STATE,
            states=(
                ("joining", Colour.BUSY),
                ("standby", Colour.IDLE),
                ("active", Colour.GOOD),
                ("alone", Colour.WARN),
            ),
        ),
        Bars(
            "Takeovers",
            "Changes of the active node in the selected time range, planned or not.",
            # Both nodes count all since the launch, and one that starts again learns the number.
            (Query(f"{_takeovers('max')} - {_takeovers('min')}", "{{pair}}: {{kind}}"),),
            Unit.NUMBER,
        ),
        Lines(
            "Lag of standbys",
            "Age of the oldest transaction that the standby has yet to store (emulated seconds).",
            (Query(f"max by (pair) (fusion_node_lag_seconds{{{HERE}}})", "{{pair}}"),),
            Unit.SECONDS,
        ),
        Lines(
            "Wait for standbys",
            "Mean wait of those answers and commands that had to wait for the standby (emulated "
            "seconds).",
            (
                Query(
                    "sum by (pair) (rate("
                    f"fusion_node_gate_wait_seconds_total{{{HERE}}}[$__rate_interval]))"
                    " / (sum by (pair) (rate("
                    f"fusion_node_gate_waits_total{{{HERE}}}[$__rate_interval])) > 0)",
                    "{{pair}}",
                ),
            ),
            Unit.SECONDS,
            absent="Nothing has waited",
        ),
    ),
    features.STANDBYS,
)

_PROTECTED = PanelRow(
    "Protected VMs",
    (
        with_unknown_state(
            States(
                "Protection",
                "Whether each VM with fault tolerance has a complete standby.",
                (Query(f"1 - fusion_vrm_vm_protected{{{HERE}}}", "{{vm_name}}"),),
                Unit.STATE,
                states=(("protected", Colour.GOOD), ("unprotected", Colour.WARN)),
            )
        ),
        Lines(
            "Delay by checkpoints",
            "Mean time for which answers of protected VMs wait for their standbys (emulated "
            "seconds); 0 while a VM has none.",
            (Query(f"fusion_vrm_pair_delay_seconds{{{HERE}}}", "{{vm_name}}"),),
            Unit.SECONDS,
            width=12,
        ),
    ),
    features.PROTECTION,
)


def _at_both_sites(metric: str, state: str = "") -> str:
    """Return ``metric`` of this site, and of the other one if this Prometheus has it."""
    more = f'state="{state}"' if state else ""
    return (
        f"{metric}{{{HERE}, {more}}}"
        f' or {metric}{{{more}}} and on (datacenter) fusion_site_peer_up{{site="$datacenter"}}'
    )


_GROUP = "{{group}} at {{datacenter}}"
_ROLES: Palette = (
    (SiteRole.FOLLOWING.value, Colour.IDLE),
    (SiteRole.SERVING.value, Colour.GOOD),
    (SiteRole.ASKING.value, Colour.BUSY),
    (SiteRole.RELEASING.value, Colour.BUSY),
    (SiteRole.OVERTAKEN.value, Colour.BAD),
)

_SITES = PanelRow(
    "Both sites",
    (
        States(
            "Roles for groups",
            "Role of each site for each group; gaps show that its VRM did not respond.",
            (
                Query(
                    " or ".join(
                        f"(({_at_both_sites('fusion_site_group_role', role)}) == 1) * {number}"
                        for number, (role, _) in enumerate(_ROLES)
                    ),
                    _GROUP,
                ),
            ),
            Unit.STATE,
            states=_ROLES,
        ),
        States(
            "Link between the sites",
            "Times at which each site had answers from the other one.",
            (
                Query(
                    f"1 - ({_at_both_sites('fusion_site_peer_up')})",
                    "{{site}}, seen from {{datacenter}}",
                ),
            ),
            Unit.STATE,
            states=(("answers", Colour.GOOD), ("silent", Colour.BAD)),
        ),
        Lines(
            "Age of copies",
            "Time since the last complete copy of each group, and the maximum allowed (emulated).",
            (
                Query(_at_both_sites("fusion_site_copy_age_seconds"), _GROUP),
                Query(_at_both_sites("fusion_site_copy_interval_seconds"), "{{group}}: interval"),
            ),
            Unit.DURATION,
        ),
        Lines(
            "Size of copies",
            "Data that the last copy of each group has sent, and the size of its volumes.",
            (
                Query(_at_both_sites("fusion_site_copy_bytes"), f"{_GROUP}: sent"),
                Query(_at_both_sites("fusion_site_group_bytes"), "{{group}}: volumes"),
            ),
            Unit.BYTES,
        ),
    ),
    features.SITES,
)

AVAILABILITY = Dashboard(
    "availability",
    "Availability and chaos",
    "Failures, recovery, and the effect on clients.",
    (variables.DATACENTER, variables.CLUSTERS),
    (
        *(_OVERVIEW, _SERVICES, _PLATFORM, _SITES, _PAIRS, _CLIENTS, _PROTECTED, _GUEST_CLUSTERS),
        REAL_PROGRAMS,
    ),
    (*FAULTS, restarts(HERE)),
)
