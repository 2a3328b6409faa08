"""Relays of all machines, as the supervisor starts them and sends them the state of the run."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

import structlog

from cluster.live.actors.actors import ActorStart
from cluster.live.launch.detached.plan import RELAY, Plan
from cluster.live.launch.detached.relay import News, RelayActor, RelayPlace
from cluster.live.launch.ray_connection import LiveActor, Node, RayConnection, error_summary
from cluster.live.launch.run_record import RunRecord
from cluster.live.run.run_state import RunState, read
from fusion.errors import FusionError

log = structlog.get_logger()

#: Interval of messages to each relay, and the silence after which its machine gets no processes.
#: Ray needs up to a minute to give up on a machine.
_INTERVAL_S, _SILENT_S = 1.0, 6.0
_START_S = 120.0  # time limit for the start of all relays of a launch
_POLL_S = 0.05
_STATE = "supervisor.json"


class SharedRecord(RunRecord):
    """State of a run for all machines, with the processes of all of them."""

    def __init__(self, state: RunState) -> None:
        super().__init__(state)
        self.starts: dict[str, ActorStart] = {}
        self.changes = 1

    @staticmethod
    def open(first: RunState, folder: Path) -> SharedRecord:
        """Return the record that is stored in ``folder``, or one that begins as ``first``."""
        file = folder / _STATE
        return SharedRecord(read(file) if file.exists() else replace(first, folder=str(folder)))

    def add_actor(self, start: ActorStart | None) -> None:
        if start is not None:
            self.starts[start.process.what] = start
            self.update()

    def remove_actor(self, start: ActorStart | None) -> None:
        if start is not None and self.starts.get(start.process.what) == start:
            del self.starts[start.process.what]
            self.update()

    def _save(self) -> None:
        self.changes += 1
        self.state.save(self.folder / _STATE)


@dataclass(slots=True)
class _Link:
    """Relay of one machine, which has followed ``changes`` of the record."""

    actor: LiveActor | None = None
    place: RelayPlace | None = None
    changes: int = 0
    answered_s: float = 0.0
    failure: FusionError | None = None
    changed: asyncio.Event = field(default_factory=asyncio.Event)
    work: asyncio.Task[None] | None = None


class Relays:
    """Keeps one relay on each machine of the cluster; some may be ``running`` already."""

    def __init__(
        self, plan: Plan, record: SharedRecord, ray: RayConnection, running: Mapping[str, LiveActor]
    ) -> None:
        self._plan = plan
        self._record = record
        self._ray = ray
        self._running = dict(running)
        self._links: dict[str, _Link] = {}
        self._own = ""
        record.changed.follow(self._wake)

    def machine_of(self, node: Node) -> str:
        """Return the address that stands for the machine of ``node``."""
        return self._own if node.here else node.address

    def follow(self, nodes: Sequence[Node]) -> None:
        """Start the relays that the living ``nodes`` lack; the first is that of this process."""
        self._own = self._own or nodes[0].address
        for node in nodes:
            if node.here or self._plan.tls is not None:
                link = self._links.setdefault(self.machine_of(node), _Link())
                if link.work is None or link.work.done():
                    link.work = asyncio.create_task(self._keep(link, node))

    def place_of(self, node: Node) -> RelayPlace | None:
        """Return the files of the run on the machine of ``node``; None unless its relay answers."""
        link = self._links.get(self.machine_of(node))
        answers = link is not None and time.monotonic() - link.answered_s < _SILENT_S  # noqa: TID251 - a relay is elsewhere
        return link.place if link is not None and answers else None

    async def wait_for_own(self) -> None:
        """Wait until the relay of this machine serves. Raises ``FusionError``."""
        await self._wait_for({self._own: self._links[self._own]}, 1)

    async def prepare_launch(self) -> None:
        """Wait until all relays serve, and have them number new objects after the last run.

        Raises ``FusionError`` with the reason where one does not.
        """
        await self._wait_for(self._links, 1)
        former: dict[str, int] = {}
        for link in self._links.values():
            for key, value in link.place.counters.items() if link.place else ():
                former[key] = max(value, former.get(key, 0))
        await self._ask_all("continue_numbers", former)

    async def wait_for_pages(self) -> None:
        """Wait until the programs beside the datacenter have started."""
        await self._ask_all("wait_for_pages")

    async def wait_until_followed(self) -> None:
        """Wait until all machines have the present state. Raises ``FusionError``."""
        await self._wait_for(self._links, self._record.changes)

    async def _ask_all(self, method: str, *args: object) -> None:
        actors = [link.actor for link in self._links.values() if link.actor is not None]
        await asyncio.gather(*(actor.insist(method, *args) for actor in actors))

    async def _wait_for(self, links: Mapping[str, _Link], changes: int) -> None:
        until_s = time.monotonic() + _START_S  # noqa: TID251 - a relay is elsewhere
        while late := [machine for machine, link in links.items() if link.changes < changes]:
            for machine in late:
                if failure := links[machine].failure:
                    raise type(failure)(f"on {machine}: {failure}")
            if time.monotonic() > until_s:  # noqa: TID251 - a relay is elsewhere
                raise FusionError(
                    f"no relay answers on {', '.join(late)} after {_START_S:.0f} s; see the logs "
                    "of Ray there"
                )
            await asyncio.sleep(_POLL_S)

    def _wake(self) -> None:
        for link in self._links.values():
            link.changed.set()

    async def _keep(self, link: _Link, node: Node) -> None:
        """Run the relay of one machine until it fails."""
        machine = self.machine_of(node)
        name, actor = f"{RELAY}{machine}", None
        try:
            actor = self._running.pop(name, None) or await self._ray.create(
                name, RelayActor, (self._plan.place, name), node
            )
            place = await actor.insist("open", self._plan, self._news(), machine == self._own)
            if isinstance(place, FusionError):
                raise place
            link.actor, link.place, link.failure = actor, place, None
            log.info("relay serves", machine=machine)
            await self._send_changes(link, actor)
        except Exception as error:
            lasts = isinstance(error, FusionError)  # such as a port that is taken
            link.failure = (
                error if isinstance(error, FusionError) else FusionError(error_summary(error))
            )
            link.actor, link.place, link.changes = None, None, 0
            log.error("relay has ended", machine=machine, reason=str(link.failure))
            if actor is not None:
                await actor.kill()
            await asyncio.sleep(_SILENT_S if lasts else 0.0)

    async def _send_changes(self, link: _Link, actor: LiveActor) -> None:
        while True:
            link.changed.clear()
            changes = self._record.changes
            await actor.insist("follow", self._news() if changes != link.changes else None)
            link.changes, link.answered_s = changes, time.monotonic()  # noqa: TID251 - a relay is elsewhere
            with suppress(TimeoutError):
                async with asyncio.timeout(_INTERVAL_S):  # noqa: TID251 - it only polls
                    await link.changed.wait()

    def _news(self) -> News:
        return News(self._record.state, tuple(self._record.starts.values()))
