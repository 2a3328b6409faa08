"""Launched datacenters of this machine as sites of each other."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager

from cluster.api.connection import Connection, SiteDirectory
from cluster.live.network.addresses import is_loopback
from cluster.live.run.run_state import LIVE, find, running
from cluster.live.run.site_gateway import gateway_address, start_gateway
from cluster.live.run.site_record import other_site, update_site_record
from cluster.live.run.spare_machine import attach, find_in_cluster, wait_for_relays
from cluster.live.timing.clock import LiveClock
from fusion.errors import Refused

_POLL_S = 0.2


class RunningSites(SiteDirectory):
    """``datacenter`` and its other site, or all that run, which ``connect`` reaches.

    ``note`` and ``warn`` get sentences about the clients of a lost site.
    """

    def __init__(
        self,
        connect: Callable[[str], AbstractAsyncContextManager[Connection]],
        datacenter: str | None,
        note: Callable[[str], None] = lambda _: None,
        warn: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._connect = connect
        self._datacenter = datacenter
        self._note, self._warn = note, warn
        self.clock = LiveClock(0.0, 1.0)

    def names(self) -> list[str]:
        attach(self._datacenter)
        if self._datacenter is None:
            return [run.datacenter for run in running() or [find()]]
        run = find(self._datacenter)
        return [name for name in (run.datacenter, other_site(run.folder)) if name]

    def connect(self, site: str) -> AbstractAsyncContextManager[Connection]:
        return self._connect(site)

    def check_pair(self, site: str, other: str, address: str = "") -> None:
        ends = [find_in_cluster(name) for name in ((site,) if address else (site, other))]
        is_one_process = not address and ends[0].launcher == ends[1].launcher
        if not is_one_process and (run := next((it for it in ends if it.world != LIVE), None)):
            raise Refused(
                f"{run.datacenter} is simulated, so it can't reach another datacenter; describe "
                "both sites in one file"
            )
        if address:
            if not is_loopback(address) and all(map(is_loopback, find(site).addresses.values())):
                raise Refused(
                    f"--address: {address} requires mutual TLS, which only multi-machine "
                    "datacenters use; open a tunnel to that address and specify the tunnel's port "
                    "on 127.0.0.1"
                )
            return
        for run in ends:
            if run.cabling is not None:
                raise Refused(
                    f"{run.datacenter} is running in network namespaces, so it can't reach "
                    "another datacenter; launch it without --netns"
                )

    def record_pair(self, site: str, other: str, bandwidth_bps: float = 0.0) -> None:
        if other:
            update_site_record(find(site).folder, other=other, bandwidth_bps=bandwidth_bps)
            wait_for_relays(find(site), find(other))
        else:
            update_site_record(find(site).folder, other="", second=False)

    async def continue_clients(self, site: str, lost: str) -> None:
        run = find(site)
        gateway = start_gateway(run)
        if gateway is None:
            return
        while gateway.poll() is None and not gateway_address(run):  # noqa: ASYNC110
            await asyncio.sleep(_POLL_S)
        if gateway_address(run):
            self._note(f"{lost}'s clients are still running; see 'fusion client list -d {site}'")
        else:
            self._warn(f"{lost}'s clients can't keep running; see {run.folder}/logs")
