"""Times for which VMs of services give no answer to any of their clients."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from cluster.roles.gateway.inspection import GatewayInspection
from fusion.chaos.experiment.silences import frequent
from fusion.spec import ClientSpec
from fusion.vms.guest.client_log import Outcome

#: Time for which silences that have ended are remembered, for a VRM that was away.
KEPT_S = 300.0


class Silence(NamedTuple):
    """Time without an answer of a VM; one that lasts has no end."""

    vm: str
    began_s: float
    ended_s: float | None


class Pace(NamedTuple):
    """Interval of the clients that ask a VM often, and the longest usual time between answers."""

    every_s: float
    patience_s: float


def paces(clients: Sequence[ClientSpec], vms: Collection[str]) -> dict[str, Pace]:
    """Return the pace of those of ``vms`` that have clients."""
    return {
        client.vm: Pace(client.every_s, client.every_s + client.time_limit_s)
        for client in frequent(clients)
        if client.vm in vms
    }


class Silences:
    """Finds silences in the requests that end from ``now_s`` on.

    A silence begins with the first request that has no answer. It counts once the next answer is
    later than the pace of the VM allows. All of them are known that last after ``began_s``.
    """

    def __init__(self, facts: GatewayInspection, paces: Mapping[str, Pace], now_s: float) -> None:
        self.began_s = now_s + max(pace.every_s for pace in paces.values())
        self._facts = facts
        self._paces = paces
        self._position = facts.position
        often = {client.name for client in frequent(facts.clients)}
        self._vm_of = {
            row: client.vm for row, client in enumerate(facts.clients) if client.name in often
        }
        #: Latest instant of the request after the last answer.
        self._due_s = {vm: now_s + pace.every_s for vm, pace in paces.items()}
        self._ended: list[Silence] = []

    def read(self, now_s: float) -> list[Silence]:
        """Return the silences that last, and those that ended less than ``KEPT_S`` ago."""
        self._follow_requests()
        self._ended = [each for each in self._ended if (each.ended_s or 0.0) > now_s - KEPT_S]
        lasting = [Silence(vm, due_s, None) for vm, due_s in self._due_s.items()]
        return self._ended + [each for each in lasting if self._is_long(each, now_s)]

    def skip(self, now_s: float, lasting_s: float) -> None:
        """Let the VMs that answer at present go on answering for ``lasting_s``."""
        silent = {each.vm for each in self.read(now_s) if each.ended_s is None}
        for vm in self._due_s.keys() - silent:
            self._due_s[vm] += lasting_s

    def _follow_requests(self) -> None:
        attempts = self._facts.attempts_since(self._position)
        self._position = self._facts.position
        answered = attempts[attempts["outcome"] == Outcome.ANSWERED]
        for row, ended_s in zip(
            answered["client"].tolist(), answered["ended_s"].tolist(), strict=True
        ):
            vm = self._vm_of.get(row, "")
            if vm in self._due_s:
                silence = Silence(vm, self._due_s[vm], ended_s)
                if self._is_long(silence, ended_s):
                    self._ended.append(silence)
                self._due_s[vm] = max(self._due_s[vm], ended_s + self._paces[vm].every_s)

    def _is_long(self, silence: Silence, until_s: float) -> bool:
        every_s, patience_s = self._paces[silence.vm]
        return until_s - silence.began_s > patience_s - every_s
