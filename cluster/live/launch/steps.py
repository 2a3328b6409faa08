"""Steps of every launch, whether its launcher or a supervisor keeps the datacenter running."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

import structlog

from cluster.live.launch.preparation import PreparedLaunch
from cluster.live.launch.ray_connection import Node, RayConnection
from cluster.live.launch.run_record import RunRecord
from cluster.live.network import tls
from cluster.live.network.clock import LiveClock
from cluster.live.run.origin import Origin
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.live.run.run_state import RunState
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import Datacenter

log = structlog.get_logger()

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
        await ray.start(Path(prepared.state.ray_folder))
    else:
        report(LaunchProgress(LaunchStep.RAY, 0, 1, f"connecting to Ray at {wanted.address}"))
        await ray.join(wanted, namespace_of(prepared.state))
    nodes = await ray.nodes()
    report(LaunchProgress(LaunchStep.RAY, 1, 1, f"Ray is up on {len(nodes)} node(s)"))
    return nodes


def needed_tls(prepared: PreparedLaunch, nodes: Sequence[Node]) -> tls.Tls | None:
    """Return the TLS files if there are several machines. Raises ``Refused`` without them."""
    if all(node.here for node in nodes):
        return None
    asks_for_token = prepared.ray is None or prepared.ray.asks_for_token
    return tls.needed_beyond_this_machine(ray_asks_for_token=asks_for_token)


def start_time(prepared: PreparedLaunch, record: RunRecord) -> Datacenter:
    """Record that emulated time begins now, and return the datacenter with its date."""
    origin = Origin.now()
    record.update(launched_at=origin.unix_s, origin=origin)
    if prepared.starts_now:  # the file was read before Ray started
        return replace(prepared.datacenter, starts_at=origin.date())
    return prepared.datacenter


def now_s(state: RunState) -> float:
    """Return the present instant on the clock of the VRM; 0 before it runs."""
    return LiveClock.since(state.origin, state.speed).now() if state.origin else 0.0


def report_of_up(shortfall: str, elapsed_s: float) -> LaunchProgress:
    """Log that the datacenter is up, and return the report of that."""
    log.info("up", after_s=round(elapsed_s, 1), shortfall=shortfall)
    return LaunchProgress(LaunchStep.UP, 1, 1, shortfall or f"up after {elapsed_s:.1f} s")


def failure_of(error: BaseException) -> LaunchProgress:
    """Log the error that ends a launch, and return the report of it."""
    log.error("failed", reason=str(error), exc_info=error)
    text = str(error) if isinstance(error, FusionError) else repr(error)
    refused = isinstance(error, Refused | InvalidInput)
    return LaunchProgress(LaunchStep.FAILED, text=text, refused=refused)


async def leave(ray: RayConnection) -> None:
    """Leave a Ray cluster, or give up after a time limit."""
    try:
        async with asyncio.timeout(_LEAVE_S):
            await ray.leave()
    except TimeoutError:
        log.error("leaving the Ray cluster takes too long; exiting without it")
