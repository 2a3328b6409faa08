"""Balance of clusters, recommendations, and their settings."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.arguments import MOST_64, Texts, any_text, count, several, texts
from cluster.api.operations.balancing_rows import cluster_row, recommendation_row
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub
from fusion.base.reasons import caused_by, with_obstacle
from fusion.errors import InvalidInput
from fusion.settings.balancing import USUAL_LEVEL, levels_of

#: Pause between two checks of recommendations that are being carried out.
POLL_S = 0.3

#: States in which a recommendation stays.
ENDED = ("done", "failed", "expired")

#: A level, or several texts such as ``"5"`` and ``"8-18=1"``.
type Levels = int | str | Iterable[int | str]


async def balance(connection: Connection, cluster: str = "") -> list[Row]:
    """Return the balance of ``cluster``, or of all."""
    request = pb.GetBalancingRequest(clusters=[cluster] if cluster else [])
    answer = await connection.call(BalancingStub(connection.channel).GetBalancing, request)
    return [cluster_row(each) for each in answer.clusters]


async def recommendations(
    connection: Connection, cluster: str = "", *, open_only: bool = True
) -> list[Row]:
    request = pb.ListRecommendationsRequest(cluster=cluster, open=open_only)
    answer = await connection.call(BalancingStub(connection.channel).ListRecommendations, request)
    return [recommendation_row(each) for each in answer.recommendations]


async def run(connection: Connection, cluster: str = "") -> Row:
    """Plan now, and return the clusters with their new recommendations."""
    request = pb.RunBalancingRequest(cluster=cluster)
    answer = await connection.call(BalancingStub(connection.channel).RunBalancing, request)
    return {
        "clusters": [cluster_row(each) for each in answer.clusters],
        "recommendations": [recommendation_row(each) for each in answer.recommendations],
    }


async def apply(
    connection: Connection,
    numbers: Iterable[int] = (),
    *,
    every: bool = False,
    cluster: str = "",
    wait: bool = True,
) -> list[Row]:
    """Apply recommendations, with those that they depend on; with ``wait``, until all end."""
    named = [count(each, "NUMBER", MOST_64) for each in numbers]
    values.switch(wait, "wait")
    if bool(named) == values.switch(every, "all"):
        raise InvalidInput("specify either the recommendations to apply or --all")
    request = pb.ApplyRecommendationsRequest(numbers=named, all=every, cluster=cluster)
    answer = await connection.call(BalancingStub(connection.channel).ApplyRecommendations, request)
    found = [recommendation_row(each) for each in answer.recommendations]
    wanted = {each["number"] for each in found}
    while wait and any(each["state"] not in ENDED for each in found):
        await connection.clock.sleep(POLL_S)
        latest = await recommendations(connection, open_only=False)
        found = [each for each in latest if each["number"] in wanted]
    return found


def failure_of(applied: Sequence[Row]) -> str:
    """Return a sentence about the recommendations that have failed; empty if none has."""
    failed = [each for each in applied if each["state"] in ("failed", "expired")]
    sentences = "; ".join(f"{each['number']}: {each['outcome']}" for each in failed)
    causes = (with_obstacle(each["outcome"], each["obstacle"] or "") for each in failed)
    text = f"{len(failed)} of {len(applied)} failed: {sentences}"
    return caused_by(text, *causes) if failed else ""


async def configure(
    connection: Connection,
    cluster: str = "",
    *,
    automation: str | None = None,
    criterion: str | None = None,
    aggressiveness: Levels | None = None,
    interval: values.Duration | None = None,
    exception: Texts | Mapping[str, str] | None = None,
    power: str | None = None,
    power_aggressiveness: Levels | None = None,
    least_hosts: int | None = None,
) -> Row:
    """Change the given DRS and power management settings of a cluster, or of the only one."""
    if isinstance(least_hosts, int) and least_hosts < 1:
        raise InvalidInput("--least-hosts: at least 1 host must stay on")
    request = pb.ConfigureBalancingRequest(cluster=cluster)
    settings, switching, changed = request.balancing, request.power, request.mask.paths
    if automation is not None:
        settings.automation = any_text(automation, "--automation")
        changed.append("balancing.automation")
    if criterion is not None:
        settings.criterion = any_text(criterion, "--criterion")
        changed.append("balancing.criterion")
    if aggressiveness is not None:
        settings.levels.extend(_levels(aggressiveness, "--aggressiveness"))
        changed.append("balancing.levels")
    if interval is not None:
        settings.interval_s = values.duration(interval, "--interval")
        changed.append("balancing.interval_s")
    if exception is not None:
        for vms, word in _exceptions(exception):
            settings.exceptions.add(vms=vms, automation=word)
        changed.append("balancing.exceptions")
    if power is not None:
        switching.automation = any_text(power, "--power")
        changed.append("power.automation")
    if power_aggressiveness is not None:
        switching.levels.extend(_levels(power_aggressiveness, "--power-aggressiveness"))
        changed.append("power.levels")
    if least_hosts is not None:
        switching.least_hosts = count(least_hosts, "--least-hosts")
        changed.append("power.least_hosts")
    if not changed:
        raise InvalidInput("specify a setting to change; see 'fusion drs set --help'")
    stub = BalancingStub(connection.channel)
    return cluster_row(await connection.call(stub.ConfigureBalancing, request))


def _levels(written: Levels, option: str) -> tuple[int, ...]:
    """Return the level of each hour. Raises ``InvalidInput`` that names ``option``."""
    usual, by_hours = USUAL_LEVEL, list[tuple[str, int]]()
    for each in map(str, several(written)):
        hours, _, level = each.rpartition("=")
        if not level.strip().isdecimal():
            raise InvalidInput(
                f"{option}: {each!r} is not a valid level; use for example 5 or 8-18=1"
            )
        if hours:
            by_hours.append((hours, int(level)))
        else:
            usual = int(level)
    try:
        return levels_of(usual, by_hours)
    except InvalidInput as mistake:
        raise InvalidInput(f"{option}: {mistake}") from None


def _exceptions(given: Texts | Mapping[str, str]) -> list[tuple[str, str]]:
    if isinstance(given, Mapping):
        given = [f"{values.text(vms, '--exception')}={word}" for vms, word in given.items()]
    written = texts(given, "--exception")
    if written == ["none"]:
        return []
    pairs = [each.rpartition("=")[::2] for each in written]
    for place, (vms, word) in enumerate(pairs):
        if not (vms and word):
            raise InvalidInput(
                f"--exception: {written[place]!r} is missing the automation level; for example, "
                "'db-*=manual'"
            )
    return pairs
