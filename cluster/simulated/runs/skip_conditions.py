"""Collects what the world and its roles declare about their work, and about skipping time."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator

from cluster.runtime.quiet import LEAD, OVERDUE, SkipConditions
from cluster.simulated.time.loop import Timer
from cluster.simulated.time.party import NO_PARTY, PARTY
from cluster.simulated.world.skipping import (
    is_non_periodic,
    is_scheduled_event,
    skipped_writes,
    vrm_hangs,
)
from cluster.simulated.world.world import SimulatedWorld
from fusion.base.packet_loss import KEEPALIVE_S
from fusion.chaos.faults.kinds import FailureMode, FaultKind
from fusion.spec import Datacenter

#: Faults that act by chance or on loads. During all others, each period repeats the one before.
NON_PERIODIC_MODES = (FailureMode.DEGRADED_NETWORK, FailureMode.EXTRA_LOAD)

#: Cause that users read for time after a change, where no role has named another one.
CHANGES = "the datacenter was changing or had just changed"


def silence_s(world: SimulatedWorld) -> float:
    """Return the time after which a silence has its last effects: leases and connections end."""
    lease_s = max(site.datacenter.lease_s for site in world.sites)
    return math.ceil(lease_s / KEEPALIVE_S) * KEEPALIVE_S


def intervals_of_file(datacenter: Datacenter) -> set[float]:
    """Return the intervals of ticks, heartbeats, renewals and requests."""
    intervals_s = {datacenter.tick_s, datacenter.renewal_s, datacenter.heartbeat_interval_s}
    intervals_s |= {client.every_s for client in datacenter.clients}
    return intervals_s | {request.every_s for request in datacenter.traffic.requests}


def conditions_of_world(
    world: SimulatedWorld, unchanged_s: float, *, counts_messages: bool, extrapolates: bool
) -> SkipConditions:
    """Return the conditions that follow from the datacenter file and from the faults."""
    heartbeat_s = world.datacenter.heartbeat_interval_s
    conditions = SkipConditions(unchanged_s, extrapolates, lead_s=LEAD * heartbeat_s)
    conditions.intervals_s.add(KEEPALIVE_S)
    for site in world.sites:
        conditions.intervals_s |= intervals_of_file(site.datacenter)
    if world.second_site is not None:
        conditions.cannot_skip("there is a second site")
    for span in world.faults:
        spec = span.fault.kind.spec
        # What a partition or a hung host holds back arrives at its end, and can't be counted.
        spoils_counts = counts_messages and (
            spec.cuts_links or span.fault.kind is FaultKind.HOST_HANG
        )
        if span.ended_s is None and (spec.mode in NON_PERIODIC_MODES or spoils_counts):
            conditions.cannot_skip(f"fault {span.fault.kind} was active")
    # Before that, no role can tell that the last change has silenced a peer.
    conditions.is_too_early = unchanged_s < math.ceil(OVERDUE) * heartbeat_s
    return conditions


def add_conditions_of_roles(world: SimulatedWorld, conditions: SkipConditions) -> None:
    """Ask all living roles. The gateway is the last, since it can save work if others are busy."""
    gateway = world.working_gateway
    facts = None if gateway is None else gateway.facts  # it also knows clients that were added
    clients = world.datacenter.clients if facts is None else facts.clients
    conditions.asked_vms = {vm for client in clients for vm in client.vms}
    for site in world.sites:
        for role in (site.living_vrm, *site.arrays.values(), *site.supply.living_agents()):
            if role is not None:
                role.add_skip_conditions(conditions)
        site.supply.history.add_skip_conditions(conditions)
        for pools in site.storage.living_pools():
            pools.add_skip_conditions(conditions)
        for pair in (site.vrm_pair, *site.storage.pairs.values()):
            if pair is not None:
                pair.add_skip_conditions(conditions)
    for writes in skipped_writes(world):
        writes.add_skip_conditions(conditions)
    if gateway is not None:
        gateway.add_skip_conditions(conditions)


def own_timers(world: SimulatedWorld) -> Iterator[Timer]:
    """Yield the timers of roles, faults and operators, without the messages under way."""
    for _, timer in world.loop.timers():
        if isinstance(timer, Timer) and timer.step[2] is not NO_PARTY:
            yield timer


def rehearse(world: SimulatedWorld, conditions: SkipConditions) -> None:
    """End the skip before the first plan of DRS or power management that would act."""
    for rehearsal in () if vrm_hangs(world) else conditions.rehearsals:
        rehearsal(world.supply.living_agents())


def add_conditions_of_timers(
    world: SimulatedWorld,
    timers: Iterable[Timer],
    conditions: SkipConditions,
    longest_interval_s: float,
) -> None:
    """End the skip before the next scheduled event, and declare other long waits as work.

    Only the clock of the VRM jumps. The wait of any other role would end late by the whole skip.
    """
    for call in world.fabric.open_calls:
        # A lease after a fault, the calls of roles to a silent party only repeat themselves.
        may_matter = conditions.leases_may_end or call.party is None
        if may_matter and (call.timeout_s or 0.0) > longest_interval_s:
            conditions.busy_with("a call was waiting for its time limit")
    exempt = {*map(id, conditions.rescheduled)}
    for timer in timers:
        callback, _, context = timer.step
        is_exempt = id(getattr(callback, "__self__", None)) in exempt
        if is_scheduled_event(world, timer, longest_interval_s):
            if not is_exempt or vrm_hangs(world):  # it could not set the timer anew
                conditions.schedule(timer.when() - world.loop.now_s)
        elif is_non_periodic(timer, longest_interval_s) and not is_exempt:
            party = context[PARTY]
            assert party is not None
            conditions.busy_with(f"{party.name} was waiting for work to finish")
