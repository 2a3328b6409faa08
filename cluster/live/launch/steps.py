"""Steps of every launch, whether its launcher or a supervisor keeps the datacenter running."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext
from dataclasses import replace
from pathlib import Path

from cluster.live.launch.preparation import PreparedLaunch
from cluster.live.launch.ray_address import RayAddress
from cluster.live.launch.ray_connection import Node, RayConnection
from cluster.live.launch.run_record import RunRecord
from cluster.live.launch.site_launch import page_of_other_site
from cluster.live.run.origin import Origin
from cluster.live.run.progress import UP_AFTER, LaunchProgress, LaunchStep
from cluster.live.run.run_state import RunState
from cluster.live.timing.keeper import keep_time
from cluster.live.timing.members import member_name
from cluster.live.timing.page import TimePage
from cluster.live.timing.shared_clock import SharedClock, clock_at
from cluster.live.timing.window import Limits
from cluster.runtime.log import Logger
from fusion.availability.services.clients import measuring_clients
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import Datacenter

log = Logger(__name__)

_TOO_FAST = "this machine may not reach speed {speed:g}; 'fusion time' shows the actual speed"

_LEAVE_S = 10.0  # time limit for leaving a Ray cluster


def namespace_of(state: RunState) -> str:
    """Return the namespace in Ray of the actors of a run."""
    return f"fusion-{state.datacenter}-{Path(state.folder).name}"


async def reach_ray(
    ray: RayConnection, prepared: PreparedLaunch, report: Callable[[LaunchProgress], None]
) -> list[Node]:
    """Start Ray or join a cluster; return its nodes, that of the launcher first."""
    wanted = prepared.ray
    if wanted is None:
        report(LaunchProgress(LaunchStep.RAY, 0, 1, "starting Ray"))
        with _holding_other_site(prepared):
            await ray.start(Path(prepared.state.ray_folder))
    else:
        report(LaunchProgress(LaunchStep.RAY, 0, 1, f"connecting to Ray at {wanted.address}"))
        await ray.join(wanted, namespace_of(prepared.state))
    nodes = await ray.nodes()
    report(LaunchProgress(LaunchStep.RAY, 1, 1, f"Ray is up on {len(nodes)} node(s)"))
    return nodes


def _holding_other_site(prepared: PreparedLaunch) -> AbstractContextManager[object]:
    """Have the other site's time wait for the start of Ray, which fails on a starved machine."""
    page = page_of_other_site(prepared.datacenter, second=prepared.second_site)
    if page is None:
        return nullcontext()
    name = member_name(prepared.datacenter.name, "Ray")
    return SharedClock(page).wait_for_start(name, lambda: False)


def start_time(prepared: PreparedLaunch, record: RunRecord, *, on_one_machine: bool) -> Datacenter:
    """Record that emulated time begins now, and return the datacenter with its date.

    Raises ``InvalidInput`` for a speed that several machines cannot keep.
    """
    datacenter, origin = prepared.datacenter, Origin.now()
    if not on_one_machine:
        if prepared.too_fast:
            raise InvalidInput(prepared.too_fast)
        origin = origin.earlier(prepared.record.began_s / datacenter.speed)
    elif (first := page_of_other_site(datacenter, second=prepared.second_site)) is not None:
        first.share_with(record.folder)
    else:
        page = TimePage.create(record.folder, datacenter.speed, prepared.record.began_s)
        # Making up for waits would be another speed than real programs have.
        if prepared.starts_now and datacenter.speed == 1 and datacenter.programs is None:
            page.keep_date()
    notes = [_TOO_FAST.format(speed=datacenter.speed)] if prepared.too_fast else []
    record.update(launched_at=origin.unix_s, origin=origin, notes=[*record.state.notes, *notes])
    if prepared.starts_now:  # the file was read before Ray started
        return replace(datacenter, starts_at=origin.date())
    return datacenter


def now_s(state: RunState) -> float:
    """Return an instant that no process of the run has passed; 0 before its time has begun."""
    if state.origin is None:
        return 0.0
    clock = clock_at(Path(state.folder), state.origin, state.speed)
    return clock.page.granted_s if isinstance(clock, SharedClock) else clock.now()


async def keep_time_of(datacenter: Datacenter, record: RunRecord, name: str) -> None:
    """Have time wait for this loop, and keep it if no other process does; run until cancelled."""
    clock = record.clock
    if not isinstance(clock, SharedClock):
        await asyncio.Event().wait()
        return
    limits = Limits(_shortest_limit_s(datacenter))
    with clock.join(member_name(datacenter.name, name), limits=lambda: limits):
        await keep_time(clock.page, lambda: record.state.phase != "up")


def _shortest_limit_s(datacenter: Datacenter) -> float:
    """Return the shortest time limit in the datacenter file that decides a result."""
    probes = datacenter.programs.probes if datacenter.programs else ()
    return min(
        datacenter.heartbeat_interval_s,
        datacenter.renewal_s,
        *(client.time_limit_s for client in measuring_clients(datacenter)),
        *(request.time_limit_s for request in datacenter.traffic.requests),
        *(probe.timeout_s for probe in probes),
    )


def report_of_up(shortfall: str, elapsed_s: float) -> LaunchProgress:
    """Log that the datacenter is up, and return the report of that."""
    log.info("up", after_s=round(elapsed_s, 1), shortfall=shortfall)
    return LaunchProgress(LaunchStep.UP, 1, 1, shortfall or f"{UP_AFTER} {elapsed_s:.1f} s")


def failure_of(error: BaseException) -> LaunchProgress:
    """Log the error that ends a launch, and return the report of it."""
    log.error("failed", reason=str(error), exc_info=error)
    text = str(error) if isinstance(error, FusionError) else repr(error)
    refused = isinstance(error, Refused | InvalidInput)
    return LaunchProgress(LaunchStep.FAILED, text=text, refused=refused)


@asynccontextmanager
async def joined_ray(where: RayAddress, namespace: str) -> AsyncIterator[RayConnection]:
    """Join a Ray cluster for the time of a block."""
    ray = RayConnection()
    await ray.join(where, namespace)
    try:
        yield ray
    finally:
        await leave(ray)


async def leave(ray: RayConnection) -> None:
    """Leave a Ray cluster, or give up after a time limit."""
    try:
        async with asyncio.timeout(_LEAVE_S):  # noqa: TID251 - time has ended
            await ray.leave()
    except TimeoutError:
        log.error("disconnecting from the Ray cluster is taking too long; exiting anyway")
