"""Dashboard of live migrations: those under way, and duration and downtime of the others."""

from __future__ import annotations

from cluster.telemetry.metrics.vrm_entities import LATEST_MIGRATIONS
from cluster.telemetry.observe import variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.links import TO_HOST
from cluster.telemetry.observe.marks import FAULTS, migrations
from cluster.telemetry.observe.panels import (
    ANY_IS_WORTH_A_LOOK,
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
            "Migrations that wait for a slot of a host or of their cluster.",
            (Query(f"sum(fusion_vrm_migrations_waiting{{{HERE}}})", "VMs"),),
            Unit.NUMBER,
            width=6,
            absent=NO_VRM,
        ),
        Stat(
            "Moved",
            "Migrations that ended at their destination in the selected time range.",
            (Query(counted(f'fusion_vrm_migrations_total{{{HERE}, outcome="moved"}}'), "VMs"),),
            Unit.NUMBER,
            width=6,
        ),
        Stat(
            "Stayed",
            "Migrations that failed or were cancelled in the selected time range: their VMs stay "
            "on their hosts.",
            (Query(counted(f'fusion_vrm_migrations_total{{{HERE}, outcome!="moved"}}'), "VMs"),),
            Unit.NUMBER,
            width=6,
            thresholds=ANY_IS_WORTH_A_LOOK,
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
            absent="None moved",
        ),
        Stat(
            "Downtime",
            "Downtime of guests that migrated in the selected time range (emulated seconds), "
            "estimated from a histogram.",
            _quantiles("fusion_migration_downtime_seconds"),
            Unit.SECONDS,
            width=12,
            absent="None moved",
        ),
        Table(
            "Latest migrations",
            f"The last {LATEST_MIGRATIONS} migrations that have ended, however short they were, "
            "with the time since (emulated). Of equal ones, only the last is listed.",
            (Column(f"{NOW} - {_of_migrations('ended_seconds')}", "ago", Unit.DURATION),),
            width=24,
            absent="None has ended, or the VRM does not respond",
            labels=("vm_name", "source", "destination", "outcome"),
            order=("ago",),
            links={"source": TO_HOST, "destination": TO_HOST},
        ),
    ),
)

_NONE = "No scrape has seen a migration in this time"
_MOVING = "{{vm_name}} to {{destination}}"

_UNDER_WAY = PanelRow(
    "In progress",
    (
        Lines(
            "Left to send",
            "Memory that is left to send in the current round; it falls from round to round if the "
            "migration converges.",
            (Query(_of_migrations("remaining_bytes"), _MOVING),),
            Unit.BYTES,
            absent=_NONE,
        ),
        Lines(
            "Sent and overwritten",
            "Memory that the source sends, and memory that the guest overwrites (per emulated "
            "second). If the guest writes as fast, the migration does not converge.",
            (
                Query(_of_migrations("rate_bytes_per_second"), f"{_MOVING}: sent"),
                Query(_of_migrations("dirty_bytes_per_second"), f"{_MOVING}: written"),
            ),
            Unit.BYTES_PER_SECOND,
            absent=_NONE,
        ),
        Lines(
            "Rounds",
            "Current round of pages of each migration.",
            (Query(_of_migrations("round"), _MOVING),),
            Unit.NUMBER,
            absent=_NONE,
        ),
        Lines(
            "Guests slowed down",
            "Share by which a guest is slowed down to let its migration end.",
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
            "On the migration network",
            "Guest memory that agents copy, and what is left of it on the network once zero pages "
            "are skipped and the rest is compressed (per emulated second).",
            tuple(
                Query(_sent(kind), name) for kind, name in (("raw", "memory"), ("wire", "network"))
            ),
            Unit.BYTES_PER_SECOND,
        ),
        Lines(
            "By agent",
            "Migrations in progress at the hosts of each process, by direction.",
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
            "Hosts that the rolling maintenance in progress has rebooted, and those that remain.",
            (Query(f"fusion_vrm_roll_hosts{{{IN_CLUSTERS}}}", "{{cluster}}: {{state}}"),),
            Unit.NUMBER,
            absent=NO_VRM,
        ),
        Lines(
            "Without failover reserve",
            "1 while a cluster in rolling maintenance lacks the room or the vote for a failure.",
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
