"""Collects the evidence of a run at its end."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter

from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.clock import Clock
from cluster.telemetry.failovers.recoveries import (
    Recoveries,
    ended_by_other_site,
    failovers_until,
    failures_in,
)
from cluster.tools.chaos.observation.client_results import client_results
from cluster.tools.chaos.observation.observer import ONCE_S, Observer, RunSnapshot
from cluster.tools.chaos.observation.sites import recovery_outcomes
from cluster.tools.chaos.observation.vm_traffic import traffic_outcomes
from cluster.tools.chaos.results.accounts import injected_faults, recorded_waits, with_accounts
from cluster.tools.chaos.results.balancing_outcomes import (
    move_outcomes,
    recommendation_of,
    woken_hosts,
)
from cluster.tools.chaos.results.copy_restarts import copy_restarts_in
from cluster.tools.chaos.results.downtimes import downtimes_in, switched_off_in
from cluster.tools.chaos.results.latencies import RunLatencies
from cluster.tools.chaos.results.outcomes import (
    alarms,
    client_outcomes,
    events_of,
    migration_of,
    migration_outcomes,
)
from cluster.tools.chaos.retries import retry_until_answered
from fusion.availability.guest_record.record import GuestRecord
from fusion.chaos.experiment.classes import (
    all_classes,
    requested_alarms,
    requested_services,
    service_classes,
)
from fusion.chaos.experiment.downtime_figure import downtime_outcomes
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
from fusion.errors import FusionError
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.health.host_vms import is_part_of_host_failure, unwatched_vms
from fusion.health.vm_fates.downtime import SiteGuests


async def collect_run(
    experiment: Experiment,
    observer: Observer,
    clock: Clock,
    *,
    snapshot: RunSnapshot,
    samples: tuple[Measurement, ...],
    faults: tuple[ObservedFault, ...],
    orders: tuple[OperatorRequest, ...],
) -> Run:
    """Return the evidence of the observed run, without data of parties that do not respond."""
    lasts_s = snapshot.lasts_s
    has_vrm = await _request(observer.read_cover, clock) is not None

    async def ask_vrm[R](question: Callable[[], Awaitable[R]]) -> R | None:
        return await _request(question, clock) if has_vrm else None

    failovers = await ask_vrm(observer.failovers)
    migrations = await ask_vrm(observer.migrations)
    moves = await ask_vrm(observer.recommendations)
    events = await ask_vrm(observer.events)
    record, missing = await observer.guests.read_checked()
    guests = await _guests_of_sites(observer, record, lasts_s)
    if has_vrm:
        await observer.waits.read(ONCE_S)
    waits = recorded_waits(observer, lasts_s)
    of_guests = _of_guests(observer, snapshot, failovers, guests, missing, waits=waits)
    events, site_recoveries, has_all_recoveries = await _of_sites(observer, clock, events)
    traffic = snapshot.traffic or await ask_vrm(lambda: observer.traffic_results(lasts_s)) or ()
    clients, outcomes = await _clients(experiment, observer, clock, snapshot)
    if has_all_recoveries:
        outcomes.update(recovery_outcomes(site_recoveries))
    protection = await ask_vrm(lambda: observer.protection(lasts_s)) or ()
    for pattern in ("", *all_classes(experiment, sorted(observer.wanted))) if traffic else ():
        outcomes.update(traffic_outcomes(traffic, pattern))
    outcomes.update(of_guests.outcomes)
    if migrations is not None:
        outcomes.update(migration_outcomes(migrations))
    if migrations is not None and moves is not None:
        outcomes.update(move_outcomes(moves, migrations, observer.datacenter))
    outcomes.update(snapshot.load_outcomes)
    line_loads = observer.sites.line_loads if observer.sites else []
    move_of = {move.task: move for move in moves or () if move.task}
    zero_s, patterns = observer.vrm_zero_s, ("", *requested_alarms(experiment))
    if events is not None:
        for pattern in patterns:
            outcomes[str(FigureKey("alarms", pattern))] = float(alarms(events, pattern))
    run = replace(
        of_guests,
        looks=samples,
        began_s=observer.zero_s,
        outcomes=outcomes,
        states=snapshot.states,
        shortages=snapshot.shortages,
        faults=faults,
        orders=orders,
        migrations=tuple(
            migration_of(each, zero_s, lasts_s, move_of.get(each.task)) for each in migrations or ()
        ),
        clients=clients,
        traffic=traffic,
        protection=protection,
        site_recoveries=site_recoveries,
        line_loads=tuple(load for load in line_loads if load.at_s <= lasts_s),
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
        services = with_doubts(services, observer.datacenter, run)
        samples = with_final_gauges(samples, services, requested_services(experiment))
    for pattern in ("", *service_classes(experiment, [each.name for each in services])):
        outcomes.update(service_outcomes(services, pattern))
    run = replace(run, looks=samples, outcomes=outcomes, services=services)
    injected, renewal_s = injected_faults(run), observer.datacenter.renewal_s
    guests = [replace(site, faults=injected, renewal_s=renewal_s) for site in guests]
    downtimes = [] if run.unrecorded else downtimes_in(run, guests, waits, observer.datacenter)
    outcomes.update(downtime_outcomes(experiment, run, downtimes))
    run = replace(
        run,
        downtimes=tuple(each for each in downtimes if each.periods),
        switched_off=switched_off_in(run, guests, downtimes, observer.datacenter),
    )
    run = replace(run, copy_restarts=copy_restarts_in(run, failovers, zero_s, observer.datacenter))
    return with_accounts(run, observer, record, waits)


async def _guests_of_sites(
    observer: Observer, record: GuestRecord, lasts_s: float
) -> list[SiteGuests]:
    """Return the guests of the first site, which has ``record``, and those of any second one."""
    zero_s = observer.vrm_zero_s
    found = [SiteGuests(record, zero_s, observer.user_links.cut_hosts(zero_s, lasts_s))]
    if (sites := observer.sites) is not None:
        second = await observer.guests.read_site(sites.sites[1])
        found.append(SiteGuests(second, sites.second_zero_s))
    return found


def _of_guests(
    observer: Observer,
    snapshot: RunSnapshot,
    failovers: list[vrm_pb2.Failover] | None,
    guests: Sequence[SiteGuests],
    missing: str,
    *,
    waits: Sequence[Wait],
) -> Run:
    """Return a run with only the evidence on outages of guests; ``failovers`` may be unknown."""
    record = guests[0].record
    given_up = (it.vm for it in waits if it.cause is WaitCause.START_TIMEOUT and it.from_s >= 0)
    recoveries = Recoveries(
        datacenter=observer.datacenter,
        record=record,
        failovers=failovers_until(failovers or (), observer.vrm_zero_s + snapshot.lasts_s),
        cover=observer.cover,
        elsewhere=snapshot.elsewhere,
        zero_s=observer.vrm_zero_s,
        lasts_s=snapshot.lasts_s,
        given_up=frozenset(given_up),
    )
    missing = recoveries.why_unrecorded() or missing
    zero_s = observer.vrm_zero_s
    lasts_s = snapshot.lasts_s
    outages = failures_in(record, zero_s, lasts_s)
    if any(site.record.detailed_since_s > site.zero_s for site in guests):
        missing = missing or "older VM moves are no longer kept"
    for site in guests[1:]:
        second = site.record
        second_s = site.zero_s
        missing = missing or second.why_incomplete(second_s, second_s + lasts_s)
        there = failures_in(second, second_s, lasts_s)
        outages = [ended_by_other_site(each, second, second_s, lasts_s) for each in outages]
        outages += [ended_by_other_site(each, record, zero_s, lasts_s) for each in there]
    unwatched = unwatched_vms(observer.datacenter)
    outages = [each for each in outages if not is_part_of_host_failure(each, unwatched)]
    lost = [] if missing else recoveries.lost_vms()
    outcomes: dict[str, float] = {}
    # Without a failure there was no failover, which is known also while the VRM is away.
    if failovers is not None or not (outages or missing):
        outcomes.update(recoveries.counts(lost))
    if failovers is not None and not missing:
        outcomes.update(recoveries.times())
    return Run(
        looks=(),
        outcomes=outcomes,
        recoveries=recoveries.observed(),
        in_rto=tuple(sorted(recoveries.covered_vms(lost))),
        lost_vms=tuple(sorted(lost, key=attrgetter("vm"))),
        guest_outages=tuple(sorted(outages, key=attrgetter("down_since_s"))),
        unrecorded=missing and f"the guest record is incomplete ({missing})",
    )


async def _of_sites(
    observer: Observer, clock: Clock, events: list[vrm_pb2.Event] | None
) -> tuple[list[vrm_pb2.Event] | None, tuple[SiteRecovery, ...], bool]:
    """Return ``events`` with those of a second site, the recoveries, and whether these are all.

    Events are left out as a whole unless both sites answer.
    """
    sites = observer.sites
    if sites is None:
        return events, (), False
    there = await _request(partial(sites.events, observer.vrm_zero_s, ONCE_S), clock)
    found = [await _request(partial(sites.recoveries, site, ONCE_S), clock) for site in sites.sites]
    recoveries = [each for those in found for each in those or ()]
    both = None if events is None or there is None else sorted(events + there, key=_time_s)
    silent = (site for site, those in zip(sites.sites, found, strict=True) if those is None)
    are_all = sites.recovering.isdisjoint(silent)
    return both, tuple(sorted(recoveries, key=lambda each: each.began_s)), are_all


def _time_s(event: vrm_pb2.Event) -> float:
    return event.time_s


async def _clients(
    experiment: Experiment, observer: Observer, clock: Clock, snapshot: RunSnapshot
) -> tuple[tuple[ClientResult, ...], dict[str, float]]:
    """Return the results of clients, and the outcomes of all of them and of each class."""
    lasts_s = snapshot.lasts_s
    ledgers = await _request(observer.read_back, clock) or []
    read_back = {ledger.name: ledger for ledger in ledgers if ledger.verified}
    seen = client_results(
        observer.clients,
        snapshot.requests,
        observer.gateway_zero_s,
        lasts_s,
        read_back,
        wanted=observer.wanted | observer.serving | observer.probes,
        existing=observer.existing_vms(lasts_s) | observer.probes,
        skipped=snapshot.skipped,
    )
    # Probes write no entries, and those of a VM that the file has deleted are no longer wanted.
    read_s = observer.vrm_zero_s + observer.now_s()
    deleted = {vm.spec.name for vm in observer.datacenter.vms if vm.deleted_s <= read_s}
    without_data = observer.probes | deleted
    seen = tuple(replace(it, acknowledged=False) if it.vm in without_data else it for it in seen)
    outcomes: dict[str, float] = {}
    classes = all_classes(experiment, sorted(observer.wanted))
    latencies = RunLatencies(observer.clients, snapshot.requests, snapshot.skipped)
    for pattern in ("", *classes, *sorted(observer.probes)):
        outcomes.update(client_outcomes(seen, pattern))
        outcomes.update(latencies.outcomes(seen, pattern))
    return seen, outcomes


async def _request[R](question: Callable[[], Awaitable[R]], clock: Clock) -> R | None:
    try:
        return await retry_until_answered(question, clock)
    except FusionError:
        return None
