"""Rules and queues that are in force in the kernel. Only their changes run a tool."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.programs.links import INNER
from cluster.programs.machine import Machine
from cluster.programs.network.queues import queue_commands
from cluster.programs.network.rules import bridge_rules, copy_rules, delays_of
from cluster.programs.tools import run_tool
from fusion.networks.shaping.settings import NO_LIMIT, RateLimit
from fusion.programs.ways import End, Way


class Bridge:
    """Takes one change at a time. Its coroutines raise ``FusionError``."""

    def __init__(self) -> None:
        self.rules = ""
        self._duplicating: list[str] = []  # links that send some packets twice
        self._queues: dict[str, str] = {}  # commands by link, for packets to its machine
        self._sending: dict[str, tuple[Machine, RateLimit]] = {}  # limits within machines, by link

    async def set_rules(self, ends: Sequence[End], ways: Sequence[Way]) -> bool:
        """Return whether they have changed."""
        rules = bridge_rules(ends, ways)
        duplicating = sorted({way.receiver for way in ways if way.lane.duplication})
        if (rules, duplicating) == (self.rules, self._duplicating):
            return False
        copies = "" if duplicating == self._duplicating else copy_rules(duplicating)
        await run_tool(["nft", "-f", "-"], rules + copies)
        self.rules, self._duplicating = rules, duplicating
        return True

    async def set_queues(self, ends: Sequence[End], ways: Sequence[Way]) -> None:
        delays, changed = delays_of(ways), {}
        for end in ends:
            wanted = queue_commands(end.link, end.shaping.received, delays.get(end.link, ()))
            if wanted != self._queues.get(end.link, queue_commands(end.link, NO_LIMIT)):
                changed[end.link] = wanted
        if changed:
            await run_tool(["tc", "-batch", "-"], "".join(changed.values()))
            self._queues |= changed

    async def limit_sending(self, link: str, machine: Machine, limit: RateLimit) -> None:
        """Set the queue within a machine. Each new machine begins without one."""
        last_machine, last = self._sending.get(link, (machine, NO_LIMIT))
        if limit != (last if last_machine is machine else NO_LIMIT):
            self._sending[link] = machine, limit
            await run_tool(["tc", "-batch", "-"], queue_commands(INNER, limit), machine)

    def forget(self, link: str) -> None:
        """Note that a link was made anew, without queues."""
        self._queues.pop(link, None)
        self._duplicating = [each for each in self._duplicating if each != link]
