"""Dashboard of live migrations: those under way, and duration and downtime of the others."""

from __future__ import annotations

from cluster.telemetry.metrics.vrm_entities import LATEST_MIGRATIONS
from cluster.telemetry.observe import variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.links import TO_HOST
from cluster.telemetry.observe.marks import FAULTS, migrations
from cluster.telemetry.observe.panels import (
    WARN_ON_ANY,
    Lines,
    Stat,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    IN_CLUSTERS,
    NOW,
    Query,
    counted,
    of_selected_agents,
    of_selected_hosts,
    per_emulated_second,
)
from cluster.telemetry.observe.tables import Column, Table
from cluster.telemetry.observe.vrm_gaps import NO_VRM


def _quantiles(metric: str) -> tuple[Query, ...]:
    """Return the median and the 90th percentile of migrations in the selected time range."""
    buckets = of_selected_agents(f'increase({metric}_bucket{{{HERE}, outcome="moved"}}[$__range])')
    return tuple(
        Query(f"histogram_quantile({quantile}, sum by (le) {buckets}) >= 0", name)  # not NaN
        for quantile, name in ((0.5, "p50"), (0.9, "p90"))
    )


def _of_migrations(figure: str) -> str:
    """Return a figure of each migration in the selected clusters."""
    return of_selected_hosts(f"fusion_vrm_migration_{figure}{{{HERE}}}", "source")


def _sent(kind: str) -> str:
    rate = f"rate(fusion_migration_{kind}_bytes_total{{{HERE}}}[$__rate_interval])"
    return per_emulated_second(f"sum{of_selected_agents(rate)}")


_COUNTS = PanelRow(
    "Counts",
    (
        Stat(
            "In progress",
            "VMs that are migrating between hosts.",
            (Query(f"sum(fusion_vrm_migrations_under_way{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            width=6,
            absent=NO_VRM,
        ),
        Stat(
            "Waiting",
            "Migrations waiting for a host or cluster slot.",
            (Query(f"sum(fusion_vrm_migrations_waiting{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            width=6,
            absent=NO_VRM,
        ),
        Stat(
            "Succeeded",
            "Migrations that completed successfully in the selected time range.",
            (Query(counted(f'fusion_vrm_migrations_total{{{HERE}, outcome="moved"}}'), "VMs"),),
            Unit.NUMBER,
            width=6,
        ),
        Stat(
            "Not migrated",
            "Migrations that failed or were cancelled in the selected time range. Their VMs "
            "stayed on the source host.",
            (Query(counted(f'fusion_vrm_migrations_total{{{HERE}, outcome!="moved"}}'), "VMs"),),
            Unit.NUMBER,
            width=6,
            thresholds=WARN_ON_ANY,
        ),
    ),
)

_ENDED = PanelRow(
    "Migrations",
    (
        Stat(
            "Duration",
            "Duration of successful migrations in the selected time range (emulated seconds), "
            "estimated from a histogram.",
            _quantiles("fusion_migration_duration_seconds"),
            Unit.SECONDS,
            width=12,
            absent="None migrated",
        ),
        Stat(
            "Downtime",
            "Downtime of guests that migrated in the selected time range (emulated seconds), "
            "estimated from a histogram.",
            _quantiles("fusion_migration_downtime_seconds"),
            Unit.SECONDS,
            width=12,
            absent="None migrated",
        ),
        Table(
            "Latest migrations",
            f"The last {LATEST_MIGRATIONS} finished migrations, however short, and how long ago "
            "they finished (emulated). Identical migrations are listed once, with the latest time.",
            (Column(f"{NOW} - {_of_migrations('ended_seconds')}", "ago", Unit.DURATION),),
            width=24,
            absent="No finished migrations, or the VRM is not responding",
            labels=("vm_name", "source", "destination", "outcome"),
            order=("ago",),
            links={"source": TO_HOST, "destination": TO_HOST},
        ),
    ),
)

_NONE = "No scrape caught a migration in this time range"
_MOVING = "{{vm_name}} to {{destination}}"

_UNDER_WAY = PanelRow(
    "In progress",
    (
        Lines(
            "Left to send",
            "Memory left to send in the current round. It falls with each round if the migration "
            "is converging.",
            (Query(_of_migrations("remaining_bytes"), _MOVING),),
            Unit.BYTES,
            absent=_NONE,
        ),
        Lines(
            "Sent and dirtied",
            "Memory sent by the source, and memory dirtied by the guest (per emulated second). If "
            "the guest dirties it just as fast, the migration won't converge.",
            (
                Query(_of_migrations("rate_bytes_per_second"), f"{_MOVING}: sent"),
                Query(_of_migrations("dirty_bytes_per_second"), f"{_MOVING}: dirtied"),
            ),
            Unit.BYTES_PER_SECOND,
            absent=_NONE,
        ),
        Lines(
            "Rounds",
            "Each migration's current pre-copy round.",
            (Query(_of_migrations("round"), _MOVING),),
            Unit.NUMBER,
            absent=_NONE,
        ),
        Lines(
            "Guest throttling",
            "How much each guest is throttled so that its migration can finish.",
            (Query(_of_migrations("throttle_ratio"), _MOVING),),
            Unit.RATIO,
            most=1.0,
            absent=_NONE,
        ),
    ),
)

_TRAFFIC = PanelRow(
    "Traffic",
    (
        Lines(
            "Migration network traffic",
            "Guest memory copied by agents, and the resulting network traffic after skipping zero "
            "pages and compressing the rest (per emulated second).",
            tuple(
                Query(_sent(kind), name) for kind, name in (("raw", "memory"), ("wire", "network"))
            ),
            Unit.BYTES_PER_SECOND,
        ),
        Lines(
            "By agent",
            "Migrations in progress on each agent's hosts, by direction.",
            (
                Query(
                    f"sum by (agent, direction) (fusion_migrations_under_way{{{HERE}}}"
                    f" and on (instance) fusion_host_up{{{IN_CLUSTERS}}})",
                    "{{agent}} {{direction}}",
                ),
            ),
            Unit.NUMBER,
        ),
    ),
)

_ROLLS = PanelRow(
    "Rolling maintenance",
    (
        Lines(
            "Hosts to patch",
            "Hosts already rebooted by the current rolling maintenance, and hosts remaining.",
            (Query(f"fusion_vrm_roll_hosts{{{IN_CLUSTERS}}}", "{{cluster}}: {{state}}"),),
            Unit.NUMBER,
            absent=NO_VRM,
        ),
        Lines(
            "Without failover reserve",
            "1 while a cluster in rolling maintenance doesn't have the capacity or the votes to "
            "survive a failure.",
            (Query(f"fusion_vrm_roll_without_reserve{{{IN_CLUSTERS}}}", "{{cluster}}"),),
            Unit.NUMBER,
            most=1.0,
            absent=NO_VRM,
        ),
    ),
)

MIGRATIONS = Dashboard(
    "migrations",
    "Migrations",
    "Live migrations: those in progress, the duration and downtime of finished ones, and traffic.",
    (variables.DATACENTER, variables.CLUSTERS),
    (_COUNTS, _ENDED, _UNDER_WAY, _TRAFFIC, _ROLLS),
    (*FAULTS, migrations(HERE)),
)
