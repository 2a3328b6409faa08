"""The service plane of the other site, for majorities whose members have failed over to it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from cluster.live.network.reachability import RecordedReachability
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.run_state import read
from cluster.live.run.saved_datacenter import SavedTopology
from cluster.live.run.site_record import other_site
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.shared_clock import clock_of
from fusion.chaos.splits.lanes import Lanes
from fusion.errors import FusionError


class OtherSiteLanes:
    """Follows the recorded faults of the site that the run in ``folder`` is paired with."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.lanes = Lanes()
        #: Folder of the other run, with the clock of its faults and with its links.
        self._followed: tuple[str, LiveClock, RecordedReachability] | None = None

    async def keep_following(self, clock: LiveClock, changed: Callable[[], None]) -> None:
        while True:
            await asyncio.sleep(clock.until_poll_s())
            # Without that site, its VMs are silent anyway.
            with suppress(OSError, FusionError):
                if (site := other_site(self._folder)) and self._update(site):
                    changed()

    def _update(self, site: str) -> bool:
        """Read the faults of ``site``; return whether the lanes may have changed."""
        run = read(self._folder.parent.parent / site / "run.json")
        if run.phase != "up":
            return False
        folder = Path(run.folder)
        is_new = self._followed is None or self._followed[0] != run.folder
        if self._followed is None or is_new:
            # Lanes between hosts do not depend on the state of the run.
            links = RecordedReachability(SavedTopology(folder), lambda: None)
            self._followed = run.folder, clock_of(run), links
        _, clock, links = self._followed
        now_s = clock.now()
        has_changed = links.update(FaultRegistry(folder).active(now_s), now_s) or is_new
        if has_changed:
            self.lanes = links.service_lanes
        return has_changed
