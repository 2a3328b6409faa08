"""Risks and assumptions of the plan of a roll, as clauses."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from cluster.roles.vrm.hosts.vrm_takeover import vrm_vms_of
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.rolling.conditions import RollConditions
from fusion.base.names import some_of
from fusion.migration.bottlenecks import PHRASES, Bottleneck
from fusion.policy.rolling import ExpectedTurn, RollForecast
from fusion.units import format_count, format_duration
from fusion.unknowns.scope import Scope, unknowns_in, without_spare_memory
from fusion.unknowns.sentences import unknown_sentences


def plan_notes(
    conditions: RollConditions,
    hosts: Sequence[Host],
    turns: Sequence[ExpectedTurn],
    forecasts: Iterable[RollForecast],
    *,
    lacks_room: bool,
) -> Iterator[str]:
    yield from _of_the_present(conditions, hosts)
    for forecast in forecasts:
        for rule in forecast.newly_broken_rules():
            yield f"afterwards, VMs will violate {rule}; --return avoids that"
    if gave_up := sum(turn.gave_up for turn in turns):
        yield (
            f"{format_count(gave_up, 'migration')} will give up on the first attempt and be "
            "retried one at a time"
        )
    for bottleneck, _ in sum((it.bottlenecks for it in turns), Counter[Bottleneck]()).most_common(
        1
    ):
        yield f"the bottleneck for most migrations is {PHRASES[bottleneck]}"
    yield from _on_unknowns(conditions, hosts, lacks_room)
    yield (
        "the forecast assumes that loads stay the same, and that neither DRS nor VM traffic "
        "competes with the migrations"
    )


def _on_unknowns(conditions: RollConditions, hosts: Sequence[Host], lacks_room: bool) -> list[str]:
    clusters = {host.spec.cluster for host in hosts}
    inventory = conditions.core.inventory
    site = inventory.datacenter
    scope = Scope(
        evacuated={host.name for host in hosts},
        full_clusters=clusters if lacks_room else set(),
        spare_bytes=without_spare_memory(clusters, site),
    )
    return unknown_sentences(unknowns_in(scope, site))


def _of_the_present(conditions: RollConditions, hosts: Sequence[Host]) -> Iterator[str]:
    clusters = dict.fromkeys(host.spec.cluster for host in hosts)
    doubts = *map(conditions.doubt, clusters), *map(conditions.pool_doubt, hosts)
    doubts += tuple(map(conditions.vrm_doubt, hosts))
    for doubt in filter(None, dict.fromkeys(doubts)):
        yield f"{doubt}: rolling maintenance will wait for this to clear, and fail if it doesn't"
    if work := next(filter(None, map(conditions.work_under_way, hosts)), ""):
        yield (
            f"{work}: rolling maintenance may have to wait for this, and the estimates don't "
            "include that wait"
        )
    inventory = conditions.core.inventory
    if of_vrm := [vm.name for host in hosts for vm in vrm_vms_of(inventory, host)]:
        takeover = format_duration(inventory.datacenter.manager.takeover_s)
        yield (
            f"the VRM's VMs stop with their hosts ({some_of(of_vrm)}); management will be down "
            f"for {takeover} each time the active one stops (vrm.takeover)"
        )
    if instant := [host.name for host in hosts if not host.spec.boot_s]:
        yield f"hosts boot in 0 s ({some_of(instant)}), unlike real ones; set hosts[].boot"
    tight = (it for it in hosts if conditions.margins.spare_votes(it.spec.cluster, it) == 0)
    for cluster in dict.fromkeys(host.spec.cluster for host in tight):
        yield f"cluster {cluster} will lose quorum if a host dies while another is rebooting"
    spare = (each for host in hosts for each in conditions.margins.spare_copies(host).items())
    for pool in dict.fromkeys(pool for pool, count in spare if count == 0):
        yield f"pool {pool} can block VMs if a host dies while another is in maintenance"
    alone = [it.vm for it in conditions.core.pairs.all() if it.vm.works and not it.under_way]
    if names := [vm.name for vm in alone if vm.spec.cluster in clusters]:
        yield (
            "the results leave out protected VMs that are already without a standby: "
            f"{some_of(names)}"
        )
