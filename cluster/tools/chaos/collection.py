"""Collects the evidence of a run at its end."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import TypeVar

from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.clock import Clock
from cluster.tools.chaos.balancing_outcomes import (
    move_outcomes,
    recommendation_of,
    woken_hosts,
)
from cluster.tools.chaos.client_results import client_results
from cluster.tools.chaos.faults import all_planned_faults
from cluster.tools.chaos.measurements import ClientRequests
from cluster.tools.chaos.observer import ONCE_S, Observer
from cluster.tools.chaos.outcomes import (
    alarms,
    client_outcomes,
    events_of,
    failover_of,
    failover_outcomes,
    migration_of,
    migration_outcomes,
)
from cluster.tools.chaos.retries import retry_until_answered
from cluster.tools.chaos.sites import recovery_outcomes
from cluster.tools.chaos.unreported_faults import UnreportedFaults
from cluster.tools.chaos.vm_traffic import traffic_outcomes
from fusion.chaos.experiment.classes import (
    all_classes,
    requested_alarms,
    requested_services,
    service_classes,
)
from fusion.chaos.experiment.evidence import (
    ClientResult,
    Measurement,
    ObservedFault,
    OperatorRequest,
    Run,
    SiteRecovery,
)
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.reaction_times import alarmed_after_s
from fusion.chaos.experiment.service_figures import service_outcomes
from fusion.chaos.experiment.service_outages import (
    with_doubts,
    with_final_gauges,
)
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.experiment.split_majorities import split_majorities
from fusion.errors import FusionError

R = TypeVar("R")


async def collect_run(
    experiment: Experiment,
    observer: Observer,
    clock: Clock,
    *,
    looks: tuple[Measurement, ...],
    faults: tuple[ObservedFault, ...],
    orders: tuple[OperatorRequest, ...],
) -> Run:
    """Return the evidence of the observed run, without data of parties that do not respond."""
    lasts_s = looks[-1].at_s if looks else 0.0
    failovers = await _request(observer.failovers, clock)
    migrations = await _request(observer.migrations, clock)
    moves = await _request(observer.recommendations, clock)
    events = await _request(observer.events, clock)
    events, site_recoveries = await _of_sites(observer, clock, events)
    # Totals keep growing, and ledgers can take long to read, so traffic comes first.
    traffic = await _request(lambda: observer.traffic_results(lasts_s), clock) or ()
    clients, outcomes = await _clients(experiment, observer, clock, lasts_s)
    outcomes.update(recovery_outcomes(site_recoveries))
    protection = await _request(lambda: observer.protection(lasts_s), clock) or ()
    for pattern in ("", *all_classes(experiment, sorted(observer.wanted))) if traffic else ():
        outcomes.update(traffic_outcomes(traffic, pattern))
    lost = observer.lost.without_failover(failovers or (), faults, observer.vrm_zero_s)
    if failovers is not None:
        resumed_s = observer.lost.resumed_after_s(failovers, observer.vrm_zero_s)
        unreported = UnreportedFaults(
            datacenter=observer.datacenter,
            faults=faults,
            orders=orders,
            events=events or (),
            requests=ClientRequests.joined(observer.requests),
            vrm_zero_s=observer.vrm_zero_s,
            gateway_zero_s=observer.gateway_zero_s,
        )
        failovers = [*unreported.backdated(failovers)]
        outcomes.update(failover_outcomes(failovers, lost, resumed_s))
    if migrations is not None:
        outcomes.update(migration_outcomes(migrations))
    if migrations is not None and moves is not None:
        outcomes.update(move_outcomes(moves, migrations, observer.datacenter))
    outcomes.update(observer.loads.outcomes(lasts_s))
    move_of = {move.task: move for move in moves or () if move.task}
    zero_s, patterns = observer.vrm_zero_s, ("", *requested_alarms(experiment))
    if events is not None:
        for pattern in patterns:
            outcomes[str(FigureKey("alarms", pattern))] = float(alarms(events, pattern))
    run = Run(
        looks=looks,
        began_s=observer.zero_s,
        outcomes=outcomes,
        states=observer.spans.until(lasts_s),
        faults=faults,
        orders=orders,
        recoveries=tuple(failover_of(each, zero_s) for each in failovers or ()),
        lost_vms=lost,
        migrations=tuple(
            migration_of(each, zero_s, lasts_s, move_of.get(each.task)) for each in migrations or ()
        ),
        clients=clients,
        traffic=traffic,
        protection=protection,
        site_recoveries=site_recoveries,
        events=events_of(events or (), zero_s),
        recommendations=(
            *(recommendation_of(each, zero_s, lasts_s) for each in moves or ()),
            *woken_hosts(events or (), zero_s, lasts_s),
        ),
    )
    first_s = {str(FigureKey("alarm_s", each)): alarmed_after_s(run, each) for each in patterns}
    outcomes.update({key: after_s for key, after_s in first_s.items() if after_s is not None})
    services = await observer.service_results(lasts_s)
    if services:
        planned = replace(experiment, faults=all_planned_faults(experiment, observer.datacenter))
        splits = split_majorities(
            planned, observer.datacenter.services, run, observer.host_of, observer.probes
        )
        services = with_doubts(services, observer.datacenter, run, splits)
        looks = with_final_gauges(looks, services, requested_services(experiment))
    for pattern in ("", *service_classes(experiment, [each.name for each in services])):
        outcomes.update(service_outcomes(services, pattern))
    return replace(run, looks=looks, outcomes=outcomes, services=services)


async def _of_sites(
    observer: Observer, clock: Clock, events: list[vrm_pb2.Event] | None
) -> tuple[list[vrm_pb2.Event] | None, tuple[SiteRecovery, ...]]:
    """Return ``events`` with those of a second site, and the recoveries at both.

    Each is left out as a whole unless both sites answer.
    """
    sites = observer.sites
    if sites is None:
        return events, ()
    there = await _request(partial(sites.events, observer.vrm_zero_s, ONCE_S), clock)
    found = [await _request(partial(sites.recoveries, site, ONCE_S), clock) for site in sites.sites]
    recoveries = [each for those in found for each in those or ()] if None not in found else []
    both = None if events is None or there is None else sorted(events + there, key=_time_s)
    return both, tuple(sorted(recoveries, key=lambda each: each.began_s))


def _time_s(event: vrm_pb2.Event) -> float:
    return event.time_s


async def _clients(
    experiment: Experiment, observer: Observer, clock: Clock, lasts_s: float
) -> tuple[tuple[ClientResult, ...], dict[str, float]]:
    """Return the results of clients, and the outcomes of all of them and of each class."""
    ledgers = await _request(observer.read_back, clock) or []
    read_back = {ledger.name: ledger for ledger in ledgers if ledger.verified}
    seen = client_results(
        observer.clients,
        ClientRequests.joined(observer.requests),
        observer.gateway_zero_s,
        lasts_s,
        read_back,
        wanted=observer.wanted | observer.serving | observer.probes,
        existing=observer.existing_vms(lasts_s) | observer.probes,
    )
    seen = tuple(replace(it, acknowledged=False) if it.vm in observer.probes else it for it in seen)
    outcomes: dict[str, float] = {}
    classes = all_classes(experiment, sorted(observer.wanted))
    for pattern in ("", *classes, *sorted(observer.probes)):
        outcomes.update(client_outcomes(seen, pattern))
    return seen, outcomes


async def _request(question: Callable[[], Awaitable[R]], clock: Clock) -> R | None:
    try:
        return await retry_until_answered(question, clock)
    except FusionError:
        return None
