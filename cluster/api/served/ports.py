"""Ports of parties, each of which is open while its party lives."""

from __future__ import annotations

import socket
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from typing import Protocol

from cluster.live.run.ports import LOOPBACK
from fusion.errors import FusionError


class Port(Protocol):
    def close(self) -> None:
        """Refuse further connections and end the present ones, without waiting for any thread."""


def free_port(taken: Collection[int] = ()) -> int:
    """Return a port of loopback that the system offers now."""
    while True:
        with socket.socket() as probe:
            probe.bind((LOOPBACK, 0))
            port: int = probe.getsockname()[1]
        if port not in taken:
            return port


def metrics_url(port: int) -> str:
    return f"http://{LOOPBACK}:{port}/metrics"


class PartyPorts:
    """Each party keeps its number. ``open_port`` raises ``FusionError`` if a port is taken."""

    def __init__(self, open_port: Callable[[str, int], Port], numbers: dict[str, int]) -> None:
        self.numbers = numbers
        self._open_port = open_port
        self._open: dict[str, Port] = {}

    def number(self, party: str) -> int:
        if party not in self.numbers:
            self.numbers[party] = free_port(set(self.numbers.values()))
        return self.numbers[party]

    def follow(self, living: Iterable[str]) -> bool:
        """Open the ports of the ``living``, and close all others; return whether all are open."""
        wanted = dict.fromkeys(living)
        for party in [each for each in self._open if each not in wanted]:
            self._open.pop(party).close()
        for party in wanted:
            if party not in self._open:
                with suppress(FusionError, OSError):
                    self._open[party] = self._open_port(party, self.number(party))
        return len(self._open) == len(wanted)

    def close(self) -> None:
        self.follow(())
