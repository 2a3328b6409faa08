"""Line from a launched datacenter to its other site: delay, bandwidth, losses and cuts."""

from __future__ import annotations

import asyncio
import math
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.live.network.link_direction import PeerLink
from cluster.live.network.links import ProcessLinks, Sharing
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.run_state import read
from cluster.live.run.site_record import other_site, site_record, update_site_record
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.shared_clock import clock_of
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY, SITE_MARK
from fusion.chaos.faults.kinds import FailureMode, PartyRole
from fusion.chaos.faults.parameters import LinkImpairment
from fusion.errors import FusionError

if TYPE_CHECKING:
    import numpy as np


class LinksWithSiteLine(ProcessLinks):
    """Links of a process of the run in ``folder``; all those to the other site are one line.

    Clients are outside of both sites, so that the gateway does not use the line.
    """

    def __init__(
        self, name: str, sharing: Sharing, clock: LiveClock, rng: np.random.Generator, folder: Path
    ) -> None:
        super().__init__(name, sharing, clock, rng)
        self._is_outside = name == GATEWAY
        self._folder = folder
        self._line = PeerLink(rng, clock)
        self._other: tuple[tuple[str, str], LiveClock] | None = None  # its run, and its clock
        self._watching: asyncio.Task[None] | None = None

    def link(self, peer: str, plane: Plane) -> PeerLink:
        site = peer.partition(SITE_MARK)[2]
        if not site or self._is_outside:
            return super().link(peer, plane)
        # Programs pair sites without the command line, which would have recorded that.
        if ":" not in site and self._folder.is_dir() and other_site(self._folder) != site:
            update_site_record(self._folder, other=site)
        if self._watching is None:
            self._update_line()
            self._watching = asyncio.get_running_loop().create_task(self._watch_line())
        return self._line

    async def _watch_line(self) -> None:
        while True:
            await asyncio.sleep(self._clock.until_poll_s())
            self._update_line()

    def _update_line(self) -> None:
        record = site_record(self._folder)
        cut = _is_cut(self._folder, self._clock) or self._is_cut_by(record.other)
        impairment = LinkImpairment(latency_s=record.delay_s, loss=record.loss)
        effects = [impairment] if record.delay_s or record.loss else []
        for way in (self._line.out, self._line.back):
            way.set_faults(cut, effects, record.bandwidth_bps or math.inf)

    def _is_cut_by(self, other: str) -> bool:
        """Return whether the other site has recorded a cut, which ends by its own clock."""
        try:
            run = read(self._folder.parent.parent / other / "run.json")
        except OSError, FusionError:
            return False
        if self._other is None or self._other[0] != (run.folder, run.phase):
            self._other = (run.folder, run.phase), clock_of(run)
        return _is_cut(Path(run.folder), self._other[1])


def _is_cut(folder: Path, clock: LiveClock) -> bool:
    try:
        faults = FaultRegistry(folder).active(clock.now())
    except FusionError:  # the watch of all other faults logs the damage
        return False
    specs = (each.fault.kind.spec for each in faults)
    return any(spec.causes(FailureMode.DISCONNECTION, PartyRole.SITE) for spec in specs)
