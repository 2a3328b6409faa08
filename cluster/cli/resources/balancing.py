"""``drs``: balance of clusters, recommendations, and their settings."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from typing import Annotated, Any, TypeVar

import typer

from cluster.api.operations.rows import Row
from cluster.api.values import duration
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.placement_rules import rules
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.balancing_client import BalancingClient
from cluster.cli.terminal.balancing_rows import cluster_row, recommendation_row
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import TasksFailed
from cluster.cli.terminal.options import DatacenterName, InCluster, Json, NoWait
from cluster.rpc.v1 import balancing_pb2 as pb
from fusion.errors import InvalidInput
from fusion.policy.balancing.settings import USUAL_LEVEL, levels_of
from fusion.units import format_count, format_duration, format_percent

balancing = typer.Typer(help="Balance of clusters, and why VMs are moved.", no_args_is_help=True)
balancing.add_typer(rules, name="rule")

#: Pause between two looks at recommendations that are being carried out.
POLL_S = 0.3

#: Migrations in flight that are named.
TASKS_NAMED = 3

#: States in which a recommendation stays.
ENDED = ("done", "failed", "expired")

Cluster = Annotated[str, typer.Argument(metavar="[CLUSTER]", help="Default: all.")]
Result = TypeVar("Result")


@balancing.command("show")
def show(cluster: Cluster = "", datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the load of each host, moves in flight, and the result of the last plan."""
    names = [cluster] if cluster else []
    found = _ask(datacenter, lambda client: client.clusters(names))
    if json:
        output.document({"clusters": [cluster_row(each) for each in found]})
        return
    console = output.console()
    for place, each in enumerate(found):
        if place:
            console.print()
        tables.show_facts(console, _facts(each))
        console.print()
        tables.show(console, _host_columns(cluster_row(each)["hosts"], each), "It has no hosts.")


@balancing.command("recommendations")
def recommendations(
    cluster: InCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """List the recommendations that can be applied, with reasons, loads and costs."""
    found = _ask(datacenter, lambda client: client.recommendations(cluster, open_only=True))
    _list(found, json, "There are no recommendations; 'fusion drs show' says why.")


@balancing.command("history")
def history(cluster: InCluster = "", datacenter: DatacenterName = None, json: Json = False) -> None:
    """List all recommendations, oldest first, with what became of them."""
    found = _ask(datacenter, lambda client: client.recommendations(cluster, open_only=False))
    _list(found, json, "There were no recommendations yet.")
    output.note_kept("recommendations", len(found))


@balancing.command("run")
def run(cluster: Cluster = "", datacenter: DatacenterName = None, json: Json = False) -> None:
    """Plan now, without waiting for the next interval."""
    answer = _ask(datacenter, lambda client: client.run(cluster))
    if json:
        output.document(
            {
                "clusters": [cluster_row(each) for each in answer.clusters],
                "recommendations": [recommendation_row(each) for each in answer.recommendations],
            }
        )
        return
    for each in answer.clusters:
        print(f"{each.cluster}: {each.result}")
    if answer.recommendations:
        rows = [recommendation_row(each) for each in answer.recommendations]
        tables.show(output.console(), _columns(rows), "")


@balancing.command("apply")
def apply(
    *,
    numbers: Annotated[
        list[int] | None, typer.Argument(metavar="[NUMBER...]", help="Recommendations.")
    ] = None,
    every: Annotated[bool, typer.Option("--all", help="All that are open.")] = False,
    cluster: InCluster = "",
    no_wait: NoWait = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Apply recommendations, with those that they depend on, and wait until they are done."""
    if bool(numbers) == every:
        raise InvalidInput("name the recommendations to apply, or write --all; not both")

    async def carry_out(client: BalancingClient) -> list[pb.Recommendation]:
        found = await client.apply(numbers or (), every=every, cluster=cluster)
        wanted = {each.number for each in found}
        while not no_wait and any(each.state not in ENDED for each in found):
            await asyncio.sleep(POLL_S)
            latest = await client.recommendations("", open_only=False)
            found = [each for each in latest if each.number in wanted]
        return found

    found = _ask(datacenter, carry_out)
    document = {"recommendations": [recommendation_row(each) for each in found]}
    failed = [each for each in found if each.state in ("failed", "expired")]
    if not json:
        for each in found:
            print(f"{each.number}  {each.state}  {each.why}")
        if not found:
            print("There is nothing to apply.")
    if failed:
        sentences = "; ".join(f"{each.number}: {each.outcome}" for each in failed)
        raise TasksFailed(f"{len(failed)} of {len(found)} failed: {sentences}", document)
    if json:
        output.document(document)


@balancing.command("set")
def configure(
    *,
    cluster: Annotated[str, typer.Argument(metavar="CLUSTER", help="Name.")],
    automation: Annotated[
        str | None, typer.Option(metavar="WORD", help="off, manual or automatic.")
    ] = None,
    criterion: Annotated[
        str | None, typer.Option(metavar="WORD", help="cpu, memory, both or configured.")
    ] = None,
    aggressiveness: Annotated[
        list[str] | None,
        typer.Option(
            metavar="LEVEL", help="0, 1, 3, 5, 7 or 9; 8-18=1 for some hours. Can be repeated."
        ),
    ] = None,
    interval: Annotated[
        str | None, typer.Option(metavar="TIME", help="Time between two plans, such as 10m.")
    ] = None,
    exception: Annotated[
        list[str] | None,
        typer.Option(
            metavar="VMS=WORD",
            help="Automation of some VMs, such as 'db-*=manual'. Replaces all exceptions; none "
            "removes them.",
        ),
    ] = None,
    power: Annotated[
        str | None,
        typer.Option(metavar="WORD", help="Power management: off, manual or automatic."),
    ] = None,
    power_aggressiveness: Annotated[
        list[str] | None, typer.Option(metavar="LEVEL", help="As above, for power management.")
    ] = None,
    least_hosts: Annotated[
        int | None, typer.Option(metavar="N", help="Hosts that power management leaves on.")
    ] = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Change the settings of a cluster for balancing and power management."""
    if least_hosts is not None and least_hosts < 1:
        raise InvalidInput("--least-hosts: at least 1 host stays on")
    request = pb.ConfigureBalancingRequest(cluster=cluster)
    settings, switching = request.balancing, request.power
    settings.levels.extend(_levels(aggressiveness or (), "--aggressiveness"))
    switching.levels.extend(_levels(power_aggressiveness or (), "--power-aggressiveness"))
    for vms, word in _exceptions(exception or ()):
        settings.exceptions.add(vms=vms, automation=word)
    settings.automation, settings.criterion = automation or "", criterion or ""
    settings.interval_s = duration(interval, "--interval") if interval is not None else 0.0
    switching.automation, switching.least_hosts = power or "", least_hosts or 0
    given = {
        "balancing.automation": automation,
        "balancing.criterion": criterion,
        "balancing.levels": aggressiveness,
        "balancing.interval_s": interval,
        "balancing.exceptions": exception,
        "power.automation": power,
        "power.levels": power_aggressiveness,
        "power.least_hosts": least_hosts,
    }
    fields = [field for field, value in given.items() if value not in (None, [])]
    if not fields:
        raise InvalidInput("name a setting to change; see 'fusion drs set --help'")
    changed = _ask(datacenter, lambda client: client.configure(request, fields))
    if json:
        output.document(cluster_row(changed))
    else:
        tables.show_facts(output.console(), _facts(changed))


def _levels(written: Sequence[str], option: str) -> tuple[int, ...]:
    """Return the level of each hour. Raises ``InvalidInput`` that names ``option``."""
    usual, by_hours = USUAL_LEVEL, list[tuple[str, int]]()
    for each in written:
        hours, _, level = each.rpartition("=")
        if not level.strip().isdecimal():
            raise InvalidInput(f"{option}: {each!r} is no level; write one such as 5, or 8-18=1")
        if hours:
            by_hours.append((hours, int(level)))
        else:
            usual = int(level)
    try:
        return levels_of(usual, by_hours)
    except InvalidInput as mistake:
        raise InvalidInput(f"{option}: {mistake}") from None


def _exceptions(written: Sequence[str]) -> list[tuple[str, str]]:
    if list(written) == ["none"]:
        return []
    pairs = [each.rpartition("=")[::2] for each in written]
    for place, (vms, word) in enumerate(pairs):
        if not (vms and word):
            raise InvalidInput(
                f"--exception: {written[place]!r} names no automation; write 'db-*=manual'"
            )
    return pairs


def _ask(
    datacenter: str | None, question: Callable[[BalancingClient], Coroutine[Any, Any, Result]]
) -> Result:
    async def session(client: RemoteConnection) -> Result:
        return await question(BalancingClient(client))

    return ask(datacenter, session)


# --- text


def _facts(cluster: pb.ClusterBalancing) -> dict[str, str]:
    settings, power = cluster.balancing, cluster.power
    facts = {
        "cluster": cluster.cluster,
        "DRS": f"{settings.automation}, by {settings.criterion}, level {cluster.level} now",
        "power management": f"{power.automation}, level {cluster.power_level} now",
        "mean load": format_percent(cluster.mean),
        "deviation": f"{_points(cluster.deviation)}, at most {_points(cluster.furthest)}",
    }
    if cluster.planned_s >= 0:
        facts["last plan"] = f"{tables.clock(cluster.planned_s)}: {cluster.result}"
    if cluster.next_s >= 0:
        facts["next plan"] = tables.clock(cluster.next_s)
    if cluster.migrations:
        facts["in flight"] = _some(cluster.migrations)
    for each in cluster.rules:
        facts[f"rule {each.rule}"] = each.why
    return facts


def _some(tasks: Sequence[str]) -> str:
    """Return the number of ``tasks``, and the first ones."""
    more = ", ..." if len(tasks) > TASKS_NAMED else ""
    return f"{len(tasks)} ({', '.join(tasks[:TASKS_NAMED])}{more})"


def _host_columns(hosts: Sequence[Row], cluster: pb.ClusterBalancing) -> list[Column]:
    away = [host["load"] - cluster.mean for host in hosts]
    return [
        Column("HOST", [host["host"] for host in hosts]),
        Column("STATE", [_state(host) for host in hosts], coloured=True),
        Column("LOAD", [format_percent(host["load"]) for host in hosts], right=True),
        Column("FROM MEAN", [f"{100 * each:+.0f}" for each in away], right=True, dispensable=1),
        Column("CPU", [format_percent(host["cpu"]) for host in hosts], right=True, dispensable=2),
        Column(
            "MEMORY", [format_percent(host["memory"]) for host in hosts], right=True, dispensable=3
        ),
        Column("VMS", [str(host["vms"]) for host in hosts], right=True),
    ]


def _state(host: Row) -> str:
    return "standby" if host["standby"] else str(host["state"])


def _list(found: Sequence[pb.Recommendation], json: bool, empty: str) -> None:
    rows = [recommendation_row(each) for each in found]
    if json:
        output.document({"recommendations": rows})
    else:
        tables.show(output.console(), _columns(rows), empty)


def _columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("#", [str(row["number"]) for row in rows], right=True),
        Column("AT", [tables.clock(row["created_s"]) for row in rows], right=True, dispensable=6),
        Column("STATE", [row["state"] for row in rows], coloured=True, dispensable=5),
        Column("REASON", [row["reason"] for row in rows], dispensable=4),
        Column("WHAT", [row["why"] for row in rows]),
        Column("DEVIATION", [_change(row["deviation"]) for row in rows], right=True, dispensable=3),
        Column("GAIN", [_cpu_time(row["gain_s"]) for row in rows], right=True, dispensable=1),
        Column("COST", [_cpu_time(row["cost_s"]) for row in rows], right=True, dispensable=2),
        Column("OUTCOME", [row["outcome"] or "" for row in rows], dispensable=7),
    ]


def _points(share: float) -> str:
    return format_count(round(100.0 * share), "point")


def _change(shares: Sequence[float]) -> str:
    before, after = shares
    return f"{100.0 * before:.0f} to {100.0 * after:.0f}"


def _cpu_time(seconds: float) -> str:
    return format_duration(seconds) if seconds else "-"
