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
    WARN_ON_ANY,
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
    REQUEST_OUTCOME_COLOURS,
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
            "Chaos experiments in progress. They cause failures on purpose.",
            (Query(f"sum(fusion_experiment_running{{{HERE}}}) or vector(0)", "experiments"),),
            Unit.NUMBER,
            thresholds=(Threshold(1, Colour.BUSY),),
        ),
        Stat(
            "Success rate",
            "Share of due client requests that got a response in the selected time range.",
            (Query(answered_share("sum", HERE, "$__range"), "answered"),),
            Unit.RATIO,
            absent="No 'clients'",
        ),
        Stat(
            "Longest gap",
            "Longest time that any client went without a response since the gateway started "
            "(emulated).",
            (Query(f"max(fusion_client_longest_gap_seconds{{{HERE}}})", "gap"),),
            Unit.SECONDS,
            absent="No 'clients'",
        ),
        Stat(
            "Failing over",
            "VMs that were lost and haven't restarted yet.",
            (Query(f"sum(fusion_vrm_failovers_under_way{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            thresholds=WARN_ON_ANY,
            absent=NO_VRM,
        ),
        Stat(
            "Waiting to restart",
            "Fenced VMs that are waiting for a restart, for capacity or for management.",
            (Query(f"sum(fusion_vrm_restarts_waiting{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            thresholds=WARN_ON_ANY,
            absent=NO_VRM,
        ),
        Stat(
            "VRM starts",
            "Number of times the VRM has started. More than 1 means it has restarted.",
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
            "Outcomes of all client requests. Unsent requests came due while the client was still "
            "waiting.",
            (
                Query(
                    f"sum by (outcome) (rate({REQUESTS}{{{HERE}}}[$__rate_interval]))",
                    "{{outcome}}",
                ),
                Query(f"sum(rate({UNSENT}{{{HERE}}}[$__rate_interval]))", "unsent"),
            ),
            Unit.PER_SECOND,
            stacked=True,
            colours=REQUEST_OUTCOME_COLOURS,
        ),
        Lines(
            "Latency",
            "Request latency across all clients (emulated seconds).",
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
            "Share of each client's due requests that got a response, over the last few minutes.",
            (Query(f"client:fusion_availability:ratio{{{HERE}}}", "{{client}}"),),
            Unit.RATIO,
            most=1.0,
            lowest=True,
        ),
        Lines(
            "Time since last response",
            "Time since each client's last response (emulated seconds). A rising line is an "
            "outage.",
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
            "Downtime since the launch, weighted by the share of users affected (emulated).",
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
            "Guest cluster members",
            "Members by role. A guest cluster needs one active member, and another that can take "
            "over.",
            (Query(f"fusion_guest_cluster_members{{{HERE}}} > 0", "{{guest_cluster}}: {{state}}"),),
            Unit.NUMBER,
        ),
        Bars(
            "Guest cluster takeovers",
            "Takeovers in the selected time range, including planned ones. For clusters where all "
            "members write, this counts evictions.",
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
        downtime_by_cause("VM downtime by cause", OF_VMS),
        host_states(width=12),
        States(
            "Unresponsive processes",
            "Periods when processes did not respond to scrapes.",
            (Query(f"1 - (up{{{SCRAPED}}} == 0)", "{{process}}"),),
            Unit.STATE,
            absent="All processes responded",
            states=(("responding", Colour.GOOD), ("no metrics", Colour.BAD)),
        ),
        States(
            "Management and quorum",
            "Periods when management was down, a host had no quorum, or a host had not yet "
            "returned from a watchdog reset. Quorum is unknown while the VRM is not responding.",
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
            absent="No loss of management or quorum",
            states=(("no", Colour.GOOD), ("yes", Colour.BAD)),
        ),
        States(
            "Alerts",
            "Firing alerts over time, with their subjects. The most urgent rank highest.",
            (Query(firing(), "{{name}} {{about}}"),),
            Unit.STATE,
            width=24,
            height=12,
            absent="No alerts have fired",
            states=SEVERITIES,
        ),
        Lines(
            "VMs failing over",
            "VMs that were lost and haven't restarted yet.",
            (
                Query(
                    f"count({_RESTARTING}) or 0 * max(fusion_vrm_generation{{{HERE}}})",
                    "in progress",
                ),
            ),
            Unit.NUMBER,
        ),
        restarted_vms(HERE),
        Bars(
            "Failovers",
            "Failovers that finished in the selected time range, by cause and outcome.",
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
            "Automatic host actions",
            "Events reported by hosts in the selected time range, such as frozen VMs.",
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
    "VRM and array standbys",
    (
        States(
            "Node roles",
            "Each node's role over time. Gaps mean that the node was not responding.",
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
            "Planned and unplanned changes of the active node in the selected time range.",
            # Both nodes count all since the launch, and one that starts again learns the number.
            (Query(f"{_takeovers('max')} - {_takeovers('min')}", "{{pair}}: {{kind}}"),),
            Unit.NUMBER,
        ),
        Lines(
            "Standby lag",
            "Age of the oldest transaction that the standby has yet to store (emulated seconds).",
            (Query(f"max by (pair) (fusion_node_lag_seconds{{{HERE}}})", "{{pair}}"),),
            Unit.SECONDS,
        ),
        Lines(
            "Standby wait time",
            "Mean delay of responses and commands that had to wait for the standby (emulated "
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
            absent="No waits",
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
                "Whether each FT VM has a fully synced standby.",
                (Query(f"1 - fusion_vrm_vm_protected{{{HERE}}}", "{{vm_name}}"),),
                Unit.STATE,
                states=(("protected", Colour.GOOD), ("unprotected", Colour.WARN)),
            )
        ),
        Lines(
            "Checkpoint delay",
            "Mean time that responses from protected VMs wait for the standby (emulated seconds); "
            "0 while a VM has no standby.",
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
            "Site roles by group",
            "Each site's role for each group. Gaps mean that the site's VRM was not responding.",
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
            "Site link",
            "Periods when each site could reach the other.",
            (
                Query(
                    f"1 - ({_at_both_sites('fusion_site_peer_up')})",
                    "{{site}}, seen from {{datacenter}}",
                ),
            ),
            Unit.STATE,
            states=(("responding", Colour.GOOD), ("not responding", Colour.BAD)),
        ),
        Lines(
            "Copy age",
            "Age of each group's last complete copy, and the maximum allowed (emulated).",
            (
                Query(_at_both_sites("fusion_site_copy_age_seconds"), _GROUP),
                Query(_at_both_sites("fusion_site_copy_interval_seconds"), "{{group}}: interval"),
            ),
            Unit.DURATION,
        ),
        Lines(
            "Copy size",
            "Data sent for each group's last copy, and the total size of its volumes.",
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
