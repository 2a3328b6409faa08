"""Feed of the facts of one agent to the supervisor, beside the emulated network."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from typing import TYPE_CHECKING

from cluster.programs.client import Call, SupervisorGone
from cluster.programs.messages import FromHost, ToHost
from cluster.programs.network.messages import SwitchChanges
from fusion.programs.facts import GuestFact

if TYPE_CHECKING:
    from cluster.roles.agent.vms.guest_facts import GuestFacts


class FactFeed:
    """Sends changes over ``call``, a request ``facts``. Its end means that the hosts have died.

    ``due_wall_s`` returns the monotonic instant that belongs to the agent's present one. All
    methods belong to the thread of the agent.
    """

    def __init__(self, call: Call, facts: GuestFacts, due_wall_s: Callable[[], float]) -> None:
        self.call = call
        self.is_open = True
        self._facts = facts
        self._due_wall_s = due_wall_s
        self._sent: dict[tuple[str, int], GuestFact] = {}
        self._switch = SwitchChanges(facts)
        facts.follow(self.publish)
        self.publish()

    def publish(self, *, everything: bool = False) -> None:
        """Send the facts that have changed."""
        if not self.is_open:
            return
        before = self._sent
        self._sent = {(fact.host, fact.number): fact for fact in self._facts.now()}
        new = [it for key, it in self._sent.items() if everything or before.get(key) != it]
        gone = [key for key in before if key not in self._sent]
        if switch := self._switch.take():
            self._send({"switch": switch})
        if new or gone:
            self._send({"facts": [asdict(fact) for fact in new], "gone": gone})

    def hang(self) -> None:
        """Send that the hosts hang, until everything is published again."""
        self._send({"hangs": True})

    def receive(self) -> None:
        """Carry out what the supervisor has sent, if anything."""
        try:
            items: list[ToHost] = self.call.read(wait=False) if self.is_open else []
        except SupervisorGone:
            self.is_open = False
            return
        for item in items:
            if "event" in item:
                self._facts.report(**item["event"])
            elif "write" in item:
                write, host, vm = item["write"]
                self._facts.disks.write(host, vm, partial(self._send_written, write))
            else:
                self.publish(everything=True)

    def close(self) -> None:
        self.is_open = False
        self.call.close()

    def _send_written(self, write: int, took_s: float | None) -> None:
        self._send({"written": (write, took_s)})

    def _send(self, message: FromHost) -> None:
        with suppress(SupervisorGone):  # its owner reports that
            self.call.send({**message, "due_wall_s": self._due_wall_s()})
