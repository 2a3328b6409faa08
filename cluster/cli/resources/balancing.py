"""``drs``: balance of clusters, recommendations, and their settings."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations import balancing as operations
from cluster.api.operations.rows import Row
from cluster.cli.resources.placement_rules import rules
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import TasksFailed
from cluster.cli.terminal.options import DatacenterName, InCluster, Json, NoWait
from fusion.policy.balancing.switched_off import drs_off_phrase
from fusion.settings.balancing import Automation
from fusion.units import format_count, format_duration, format_percent

balancing = typer.Typer(
    help="Load balancing (DRS), power management (DPM) and affinity rules.", no_args_is_help=True
)
balancing.add_typer(rules, name="rule")

#: Migrations in flight that are named.
TASKS_NAMED = 3

Cluster = Annotated[
    str, typer.Argument(metavar="[CLUSTER]", help="Name of the cluster; default: all clusters.")
]


@balancing.command("show")
def show(cluster: Cluster = "", datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show host loads, migrations in progress, and the result of the last DRS run."""
    found = ask(datacenter, lambda client: operations.balance(client, cluster))
    if json:
        output.document({"clusters": found})
        return
    console = output.console()
    for place, each in enumerate(found):
        if place:
            console.print()
        tables.show_facts(console, _facts(each))
        console.print()
        tables.show(console, _host_columns(each), "The cluster has no hosts.")


@balancing.command("recommendations")
def recommendations(
    cluster: InCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """List open DRS recommendations with their reasons, benefits and costs."""
    found = ask(datacenter, lambda it: operations.recommendations(it, cluster, open_only=True))
    _list(found, json, "There are no open recommendations", datacenter, cluster)


@balancing.command("history")
def history(cluster: InCluster = "", datacenter: DatacenterName = None, json: Json = False) -> None:
    """List all DRS recommendations and their outcomes, oldest first."""
    found = ask(datacenter, lambda it: operations.recommendations(it, cluster, open_only=False))
    _list(found, json, "There are no recommendations yet", datacenter, cluster)
    output.note_kept("recommendations", len(found))


@balancing.command("run")
def run(cluster: Cluster = "", datacenter: DatacenterName = None, json: Json = False) -> None:
    """Run DRS now, without waiting for the next interval."""
    answer = ask(datacenter, lambda client: operations.run(client, cluster))
    if json:
        output.document(answer)
        return
    for each in answer["clusters"]:
        output.sentence(f"{each['cluster']}: {each['result'] or ''}")
    if answer["recommendations"]:
        tables.show(output.console(), _columns(answer["recommendations"]), "")


@balancing.command("apply")
def apply(
    *,
    numbers: Annotated[
        list[int] | None,
        typer.Argument(
            metavar="[NUMBER...]", help="Recommendation numbers, from 'fusion drs recommendations'."
        ),
    ] = None,
    every: Annotated[bool, typer.Option("--all", help="Apply all open recommendations.")] = False,
    cluster: InCluster = "",
    no_wait: NoWait = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Apply DRS recommendations and their prerequisites, and wait for them to finish."""
    found = ask(
        datacenter,
        lambda client: operations.apply(
            client, numbers or (), every=every, cluster=cluster, wait=not no_wait
        ),
    )
    document = {"recommendations": found}
    if not json:
        for each in found:
            output.sentence(f"{each['number']}  {each['state']}  {each['why']}")
        if not found:
            _explain_nothing("There is nothing to apply", datacenter, cluster)
    if failure := operations.failure_of(found):
        raise TasksFailed(failure, document)
    if json:
        output.document(document)


@balancing.command("set")
def configure(
    *,
    cluster: Annotated[
        str,
        typer.Argument(
            metavar="[CLUSTER]", help="Name of the cluster; needed only if there are several."
        ),
    ] = "",
    automation: Annotated[
        str | None,
        typer.Option(metavar="MODE", help="DRS automation level: off, manual or automatic."),
    ] = None,
    criterion: Annotated[
        str | None,
        typer.Option(
            metavar="LOAD",
            help="Load to balance: cpu, memory, both, or configured (the VMs' configured vCPUs "
            "and memory).",
        ),
    ] = None,
    aggressiveness: Annotated[
        list[str] | None,
        typer.Option(
            metavar="LEVEL",
            help="Migration threshold: 0 (off), 1 (only enforce rules), 3, 5, 7 or 9 (most "
            "aggressive). Use 8-18=1 to set it for certain hours of the day. Can be repeated.",
        ),
    ] = None,
    interval: Annotated[
        str | None, typer.Option(metavar="TIME", help="Time between DRS runs, such as 10m.")
    ] = None,
    exception: Annotated[
        list[str] | None,
        typer.Option(
            metavar="VMS=MODE",
            help="Automation level for specific VMs, such as 'db-*=manual'; can be repeated. "
            "Replaces all existing overrides; 'none' removes them.",
        ),
    ] = None,
    power: Annotated[
        str | None,
        typer.Option(
            metavar="MODE",
            help="Power management (DPM) automation level: off, manual or automatic.",
        ),
    ] = None,
    power_aggressiveness: Annotated[
        list[str] | None,
        typer.Option(metavar="LEVEL", help="Like --aggressiveness, for power management."),
    ] = None,
    least_hosts: Annotated[
        int | None,
        typer.Option(
            metavar="N", help="Minimum number of hosts that power management keeps powered on."
        ),
    ] = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Change a cluster's DRS and power management (DPM) settings."""
    changed = ask(
        datacenter,
        lambda client: operations.configure(
            client,
            cluster,
            automation=automation,
            criterion=criterion,
            aggressiveness=aggressiveness or None,
            interval=interval,
            exception=exception or None,
            power=power,
            power_aggressiveness=power_aggressiveness or None,
            least_hosts=least_hosts,
        ),
    )
    if json:
        output.document(changed)
    else:
        tables.show_facts(output.console(), _facts(changed))


# --- text


def _facts(row: Row) -> dict[str, str]:
    settings = row["drs"]
    facts = {
        "cluster": row["cluster"],
        "DRS": f"{settings['automation']}, criterion {settings['criterion']}, current level "
        f"{row['level']}",
        "DPM": _power_phrase(row),
        "mean load": format_percent(row["mean"]),
        "deviation": f"{_points(row['deviation'])}; furthest host: {_points(row['furthest'])}",
    }
    if why_off := _why_off(row):
        facts["note"] = why_off
    if row["planned_s"] is not None and row["result"] != why_off:
        facts["last run"] = f"{tables.clock(row['planned_s'])}: {row['result'] or ''}"
    if row["next_s"] is not None:
        facts["next run"] = tables.clock(row["next_s"])
    if row["migrations"]:
        facts["migrations"] = _some(row["migrations"])
    for each in row["rules"]:
        facts[f"rule {each['rule']}"] = each["why"]
    return facts


def _power_phrase(row: Row) -> str:
    automation = row["power_management"]["automation"]
    if automation == Automation.OFF:
        return f"off; turn it on with 'fusion drs set {row['cluster']} --power automatic'"
    return f"{automation}, current level {row['power_level']}"


def _some(tasks: Sequence[str]) -> str:
    """Return the number of ``tasks``, and the first ones."""
    more = ", ..." if len(tasks) > TASKS_NAMED else ""
    return f"{len(tasks)} ({', '.join(tasks[:TASKS_NAMED])}{more})"


def _host_columns(cluster: Row) -> list[Column]:
    hosts = cluster["hosts"]
    away = [host["load"] - cluster["mean"] for host in hosts]
    return [
        Column("HOST", [host["host"] for host in hosts]),
        Column("STATE", [_state(host) for host in hosts], coloured=True),
        Column("LOAD", [format_percent(host["load"]) for host in hosts], right=True),
        Column("VS MEAN", [f"{100 * each:+.0f}" for each in away], right=True, dispensable=1),
        Column("CPU", [format_percent(host["cpu"]) for host in hosts], right=True, dispensable=2),
        Column(
            "MEMORY", [format_percent(host["memory"]) for host in hosts], right=True, dispensable=3
        ),
        Column("VMS", [str(host["vms"]) for host in hosts], right=True),
    ]


def _state(host: Row) -> str:
    return "standby" if host["standby"] else str(host["state"])


def _list(
    rows: Sequence[Row], json: bool, nothing: str, datacenter: str | None, cluster: str
) -> None:
    if json:
        output.document({"recommendations": rows})
    elif rows:
        tables.show(output.console(), _columns(rows), "")
    else:
        _explain_nothing(nothing, datacenter, cluster)


def _explain_nothing(nothing: str, datacenter: str | None, cluster: str) -> None:
    """Print the sentence ``nothing``, and the reason for it in each cluster."""
    clusters = ask(datacenter, lambda client: operations.balance(client, cluster))
    output.sentence(f"{nothing}.")
    for each in clusters:
        output.sentence(f"{each['cluster']}: {_why_off(each) or _last_and_next_run(each)}")


def _why_off(row: Row) -> str:
    settings = row["drs"]
    automation = Automation(settings["automation"])
    phrase = drs_off_phrase(row["cluster"], automation, settings["aggressiveness"], row["level"])
    return phrase and f"DRS is {phrase}"


def _last_and_next_run(row: Row) -> str:
    last = "DRS hasn't run yet"
    if row["planned_s"] is not None:
        last = f"last run at {tables.clock(row['planned_s'])}: {row['result'] or ''}"
    due = "" if row["next_s"] is None else f"; next run at {tables.clock(row['next_s'])}"
    return f"{last}{due}; use 'fusion drs run' to run it now"


def _columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("#", [str(row["number"]) for row in rows], right=True),
        Column("AT", [tables.clock(row["created_s"]) for row in rows], right=True, dispensable=1),
        Column("STATE", [row["state"] for row in rows], coloured=True),
        Column("REASON", [row["reason"] for row in rows]),
        Column("GAIN", [_cpu_time(row["gain_s"]) for row in rows], right=True),
        Column("COST", [_cpu_time(row["cost_s"]) for row in rows], right=True),
        Column("DEVIATION", [_change(row["deviation"]) for row in rows], right=True, dispensable=2),
        Column("WHAT", [row["why"] for row in rows]),
        Column("OUTCOME", [row["outcome"] or "" for row in rows]),
    ]


def _points(share: float) -> str:
    return format_count(round(100.0 * share), "point")


def _change(shares: Sequence[float]) -> str:
    before, after = shares
    return f"{100.0 * before:.0f} to {100.0 * after:.0f}"


def _cpu_time(seconds: float) -> str:
    return format_duration(seconds) if seconds else "-"
