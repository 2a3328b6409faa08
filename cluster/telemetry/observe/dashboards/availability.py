"""Dashboard of availability and chaos: failures, recovery, and the effect on clients."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Annotation, Dashboard, PanelRow
from cluster.telemetry.observe.host_states import host_states
from cluster.telemetry.observe.panels import (
    ANY_IS_WORTH_A_LOOK,
    Colour,
    Lines,
    Query,
    Stat,
    States,
    Table,
    Threshold,
    Unit,
)
from cluster.telemetry.observe.variables import FAULTS, HERE, WITH_HOSTS

_REQUESTS = "fusion_client_requests_total"

_NUMBERS = PanelRow(
    "Now",
    (
        Stat(
            "Experiments running",
            "Chaos experiments under way, which cause failures on purpose.",
            (Query(f"sum(fusion_experiment_running{{{HERE}}}) or vector(0)", "experiments"),),
            Unit.NUMBER,
            width=4,
            height=4,
            thresholds=(Threshold(1, Colour.BUSY),),
        ),
        Stat(
            "Answered",
            "Share of clients' requests that were answered, in the selected time range.",
            (
                Query(
                    f'sum(increase({_REQUESTS}{{{HERE}, outcome="answered"}}[$__range]))'
                    f" / sum(increase({_REQUESTS}{{{HERE}}}[$__range]))",
                    "answered",
                ),
            ),
            Unit.RATIO,
            width=4,
            height=4,
        ),
        Stat(
            "Longest gap",
            "Longest time without an answer for any client, since the gateway started (emulated).",
            (Query(f"max(fusion_client_longest_gap_seconds{{{HERE}}})", "gap"),),
            Unit.DURATION,
            width=4,
            height=4,
        ),
        Stat(
            "Failing over",
            "VMs that were lost and are not running again yet.",
            (Query(f"sum(fusion_vrm_failovers_under_way{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            width=4,
            height=4,
            thresholds=ANY_IS_WORTH_A_LOOK,
        ),
        Stat(
            "Waiting for a host",
            "VMs that are fenced and wait for a restart or for capacity.",
            (Query(f"sum(fusion_vrm_restarts_waiting{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            width=4,
            height=4,
            thresholds=ANY_IS_WORTH_A_LOOK,
        ),
        Stat(
            "Starts of the VRM",
            "Number of starts of the VRM; above 1, it has restarted.",
            (Query(f"max(fusion_vrm_generation{{{HERE}}})", "starts"),),
            Unit.NUMBER,
            width=4,
            height=4,
            thresholds=(Threshold(2, Colour.WARN),),
        ),
    ),
)

_CLIENTS = PanelRow(
    "Clients",
    (
        Lines(
            "Requests by outcome",
            "Outcomes of the requests of all clients.",
            (
                Query(
                    f"sum by (outcome) (rate({_REQUESTS}{{{HERE}}}[$__rate_interval]))",
                    "{{outcome}}",
                ),
            ),
            Unit.PER_SECOND,
            stacked=True,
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
            "Share of each client's requests that were answered, over the last minutes.",
            (Query(f"client:fusion_availability:ratio{{{HERE}}}", "{{client}}"),),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Time since the last answer",
            "Time since each client's last answer (emulated seconds): slopes are outages.",
            (
                Query(
                    f"fusion_vrm_clock_seconds{{{HERE}}} - on (datacenter) group_right ()"
                    f" fusion_client_last_answer_seconds{{{HERE}}}",
                    "{{client}}",
                ),
            ),
            Unit.SECONDS,
        ),
    ),
)

_SERVICES = PanelRow(
    "Services",
    (
        Lines(
            "Services with answers",
            "Share of the users of each service that have answers. Gaps: nobody measures it.",
            (Query(f"fusion_service_up{{{HERE}}}", "{{service}}"),),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Time lost by services",
            "Time without answers, times the share of the users that had none, since the launch "
            "(emulated).",
            (Query(f"fusion_service_lost_seconds_total{{{HERE}}}", "{{service}}"),),
            Unit.DURATION,
        ),
    ),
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
        Lines(
            "Takeovers in guest clusters",
            "Takeovers since the launch, also planned ones; where all members write, evictions.",
            (Query(f"fusion_guest_cluster_takeovers_total{{{HERE}}}", "{{guest_cluster}}"),),
            Unit.NUMBER,
        ),
    ),
)

_PLATFORM = PanelRow(
    "Recovery",
    (
        host_states(width=12),
        Lines(
            "Delay by checkpoints",
            "Mean time for which answers of protected VMs wait for their standbys (emulated "
            "seconds); 0 while a VM has none.",
            (Query(f"fusion_vrm_pair_delay_seconds{{{HERE}}}", "{{vm_name}}"),),
            Unit.SECONDS,
            width=12,
        ),
        States(
            "Alerts",
            "Firing alert rules over time.",
            (
                Query(
                    "max by (alertname, host, vm_name, process)"
                    f' (ALERTS{{{HERE}, alertstate="firing"}})',
                    "{{alertname}} {{host}}{{vm_name}}{{process}}",
                ),
            ),
            Unit.STATE,
            states=(("quiet", Colour.IDLE), ("fires", Colour.BAD)),
        ),
        Lines(
            "Failovers",
            "VMs that are failing over, and failovers that ended since the VRM started, by cause "
            "and outcome.",
            (
                Query(f"sum(fusion_vrm_failovers_under_way{{{HERE}}})", "under way"),
                Query(
                    f"sum by (cause, outcome) (fusion_vrm_failovers_total{{{HERE}}}) > 0",
                    "{{cause}}: {{outcome}}",
                ),
            ),
            Unit.NUMBER,
        ),
        Lines(
            "Phases of recovery",
            "Mean time that restarted VMs spent in each phase, since the VRM started (emulated "
            "seconds). The sum is the time from the last sign of life until they ran again.",
            (
                Query(
                    f"sum by (phase) (fusion_vrm_failover_phase_seconds_total{{{HERE}}})"
                    " / on () group_left () (sum(fusion_vrm_failovers_total"
                    f'{{{HERE}, outcome="running"}}) > 0)',
                    "{{phase}}",
                ),
            ),
            Unit.SECONDS,
            stacked=True,
        ),
        Table(
            "Restarted VMs",
            "VMs that were lost and restarted, with host, cause, and time since the restart "
            "(emulated).",
            (
                Query(
                    f"max by (vm_name, host, cause) (fusion_vrm_clock_seconds{{{HERE}}}"
                    " - on (datacenter) group_right ()"
                    f" fusion_vrm_vm_restarted_seconds{{{HERE}}})",
                    "",
                ),
            ),
            Unit.DURATION,
            columns=("vm_name", "host", "cause"),
            value="ago",
        ),
        Lines(
            "Automatic actions of hosts",
            "VMs frozen, resumed and discarded, and isolation, as counted by agents.",
            (
                Query(
                    f"sum by (kind) (fusion_agent_notices_total{{{HERE}}})",
                    "{{kind}}",
                ),
            ),
            Unit.NUMBER,
        ),
    ),
)

_PAIRS = PanelRow(
    "Standbys of the VRM and of arrays",
    (
        States(
            "Roles of nodes",
            "Role of each node over time; gaps show that it was down.",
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
        Lines(
            "Takeovers",
            "Changes of the active node since the launch, planned or not.",
            (
                Query(
                    f"max by (pair, kind) (fusion_node_takeovers_total{{{HERE}}})",
                    "{{pair}}: {{kind}}",
                ),
            ),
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
        ),
    ),
)

_SITES = PanelRow(
    "Other site",
    (
        Lines(
            "Age of copies",
            "Time since the last complete copy of each group, and the most that it is to be "
            "(emulated).",
            (
                Query(f"fusion_site_copy_age_seconds{{{HERE}}}", "{{group}}"),
                Query(f"fusion_site_copy_interval_seconds{{{HERE}}}", "{{group}}: interval"),
            ),
            Unit.DURATION,
        ),
        Lines(
            "Size of copies",
            "Data that the last copy of each group has sent, and the size of its volumes.",
            (
                Query(f"fusion_site_copy_bytes{{{HERE}}}", "{{group}}: sent"),
                Query(f"fusion_site_group_bytes{{{HERE}}}", "{{group}}: volumes"),
            ),
            Unit.BYTES,
        ),
        States(
            "Roles for groups",
            "Roles that this site has had for each group.",
            (
                Query(
                    f"max by (group, state) (fusion_site_group_role{{{HERE}}}) == 1",
                    "{{group}}: {{state}}",
                ),
            ),
            Unit.STATE,
            states=(("no", Colour.IDLE), ("yes", Colour.BUSY)),
        ),
        States(
            "Link to the other site",
            "Times at which the other site answered.",
            (Query(f"max by (site) (fusion_site_peer_up{{{HERE}}})", "{{site}}"),),
            Unit.STATE,
            states=(("silent", Colour.BAD), ("answers", Colour.GOOD)),
        ),
    ),
)

_RESTARTS = Annotation(
    "VM restarted",
    f'ALERTS{{{HERE}, alertname="FusionVmRestarted", alertstate="firing"}}',
    Colour.GOOD,
    "{{vm_name}} restarted on {{host}}",
)

AVAILABILITY = Dashboard(
    "availability",
    "Availability and chaos",
    "Failures, recovery, and the effect on clients.",
    WITH_HOSTS,
    (_NUMBERS, _SERVICES, _CLIENTS, _PLATFORM, _PAIRS, _GUEST_CLUSTERS, _SITES),
    (*FAULTS, _RESTARTS),
)
