"""Crashed hosts that the page offers to heal, beside the injected faults."""

from __future__ import annotations

import math
from collections.abc import Callable

from cluster.api.connection import Connection
from cluster.api.operations.crashes import crashed_hosts
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from fusion.errors import FusionError

#: Wall time limit for power control to respond, since a sample is taken once a second.
POWER_S = 0.5


class CrashTable:
    """The table ``crashes``: a row for each host while ``fusion chaos status`` lists it."""

    def __init__(self, connection: Connection, now_s: Callable[[], float]) -> None:
        self._connection = connection
        self._now_s = now_s
        self._rows = StateTimeline("crashes")
        self._hosts: list[str] = []

    async def read(self, patch: Patch) -> None:
        """Add the hosts that have crashed or come back since the last sample to ``patch``."""
        try:
            hosts = [host.name for host in await crashed_hosts(self._connection, POWER_S)]
        except FusionError:  # the rows stay as they are until a later sample
            return
        # Rounded down, so that a row never begins after the last sample of a paused datacenter.
        now_s = math.floor(self._now_s() * 10) / 10
        for host in self._hosts:
            if host not in hosts:
                self._rows.end(host, now_s, patch)
        for host in hosts:
            self._rows.put(host, {"host": host}, now_s, patch)
        self._hosts = hosts
