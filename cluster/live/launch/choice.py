"""Choice between launcher and supervisor, by the nodes of an existing Ray cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from cluster.live.launch.detached.hand_over import DetachedLaunch
from cluster.live.launch.launch import LiveLaunch
from cluster.live.launch.preparation import PreparedLaunch
from cluster.live.launch.ray_connection import RayConnection
from cluster.live.launch.steps import failure_of, leave, reach_ray
from cluster.live.run.progress import LaunchProgress


class ClusterLaunch:
    """Joins Ray, and hands over to a supervisor unless this machine has all nodes.

    With a standby it always does, so that the datacenter outlives this process. A launcher that
    ``stays`` then waits for the signal to shut it down.
    """

    def __init__(
        self, prepared: PreparedLaunch, report: Callable[[LaunchProgress], None], *, stays: bool
    ) -> None:
        self._prepared = prepared
        self._report = report
        self._stays = stays

    async def run_until(
        self, stop: asyncio.Event, take_signals: Callable[[], None]
    ) -> LaunchProgress | None:
        prepared, report, ray = self._prepared, self._report, RayConnection()
        joining = asyncio.create_task(reach_ray(ray, prepared, report))
        stopping = asyncio.create_task(stop.wait())
        await asyncio.wait({joining, stopping}, return_when=asyncio.FIRST_COMPLETED)
        error = joining.exception() if joining.done() else None
        if error is not None or not joining.done():
            joining.cancel()
            if ray.joined:
                await leave(ray)
            return None if error is None else failure_of(error)
        take_signals()
        nodes = joining.result()
        if prepared.layout.pairs or not all(node.here for node in nodes):
            launch = DetachedLaunch(prepared, report, ray, nodes, stays=self._stays)
            return await launch.run_until(stop, take_signals)
        return await LiveLaunch(prepared, report, ray, nodes).run_until(stop, take_signals)
