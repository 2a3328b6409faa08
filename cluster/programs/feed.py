"""Connection over which an agent reports the states of its VMs to the supervisor of programs.

The supervisor starts, pauses and kills real programs by these *facts*. They bypass the emulated
network, since the programs of a host that is cut off must still follow their VMs.
"""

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
    """Sends changes of ``facts`` over ``call``. Closing it reports the hosts as dead.

    ``due_wall_s`` returns the monotonic instant that belongs to the agent's present one. All
    methods belong to the thread of the agent.
    """

    def __init__(self, call: Call, facts: GuestFacts, due_wall_s: Callable[[], float]) -> None:
        self.call = call
        #: False once either side has closed the connection.
        self.is_open = True
        self._facts = facts
        self._due_wall_s = due_wall_s
        #: Facts that the supervisor has, by host and number of the VM. A migrating VM has two.
        self._sent: dict[tuple[str, int], GuestFact] = {}
        self._switch = SwitchChanges(facts)
        facts.follow(self.publish)
        self.publish()

    def publish(self, *, everything: bool = False) -> None:
        """Send the facts that have changed, or with ``everything`` all of them."""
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
        """Report that the hosts hang. ``publish(everything=True)`` reports the end of the hang."""
        self._send({"hangs": True})

    def receive(self) -> None:
        """Carry out the pending requests of the supervisor, without waiting for any."""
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
            else:  # "repeat"
                self.publish(everything=True)

    def close(self) -> None:
        self.is_open = False
        self.call.close()

    def _send_written(self, write: int, took_s: float | None) -> None:
        self._send({"written": (write, took_s)})

    def _send(self, message: FromHost) -> None:
        with suppress(SupervisorGone):  # ``SupervisorProcess.check`` reports its end
            self.call.send({**message, "due_wall_s": self._due_wall_s()})
