"""Registrations of this process's hosts with the VRM, and the VRM's generation."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from fusion.errors import Refused


class RegisteredHosts(NamedTuple):
    """Registered hosts: their incarnations and their sessions.

    The mappings are immutable. An unchanged object means that no registration changed.
    """

    incarnations: Mapping[str, int]
    sessions: Mapping[str, int]


class Membership:
    """Newest VRM generation received, and the hosts registered with it, with their sessions.

    ``changed`` is set whenever hosts may have to register, ``any_registered`` after the first
    registration.
    """

    def __init__(self) -> None:
        self.generation = 0
        self.changed = asyncio.Event()
        self.any_registered = asyncio.Event()
        self._registered: dict[str, int] = {}
        self._sessions: dict[str, int] = {}  # newest of each host; rises across generations
        # result of ``registered_among``, after the powered hosts for which it is valid
        self._last_registered: tuple[Mapping[str, int], RegisteredHosts] | None = None

    def accept_generation(self, generation: int) -> None:
        """Accept the VRM of ``generation``; all hosts register again with a newer one.

        Raises ``Refused`` if it is older than the newest one received.
        """
        if generation < self.generation:
            raise Refused(
                f"this request is from VRM generation {generation}, but generation "
                f"{self.generation} has taken over"
            )
        if generation > self.generation:
            self.generation = generation
            self._registered.clear()
            self._last_registered = None
            self.changed.set()

    def accept_session(self, host: str, incarnation: int, session: int) -> None:
        """Accept a request of ``session``.

        A session above the known one belongs to a registration whose answer has not arrived yet.
        Raises ``Refused`` if the session is older: the VRM has given up its requests.
        """
        current = self._sessions.get(host, 0)
        if session < current:
            raise Refused(
                f"this request belongs to host {host}'s session {session}, which has ended; the "
                f"current session is {current}"
            )
        if session > current:
            self.note_registered({host: incarnation}, session)

    def note_registered(self, incarnations: Mapping[str, int], session: int) -> None:
        """Note that the present VRM registered these incarnations of hosts in ``session``."""
        for host, incarnation in incarnations.items():
            if session >= self._sessions.get(host, 0):
                self._registered[host], self._sessions[host] = incarnation, session
        self._last_registered = None
        self.any_registered.set()

    def note_unregistered(self, hosts: Iterable[str], sessions: Mapping[str, int]) -> None:
        """Note that the VRM has no registration of ``hosts``, which reported in these sessions."""
        for host in hosts:
            if self._sessions.get(host, 0) == sessions.get(host):
                self._registered.pop(host, None)
                self._last_registered = None
                self.changed.set()

    def registered_among(self, powered: Mapping[str, int]) -> RegisteredHosts:
        """Return the ``powered`` incarnations that are registered with the VRM.

        Every report calls this, so the same object is returned for as long as it and ``powered``
        are unchanged.
        """
        if self._last_registered is None or self._last_registered[0] is not powered:
            registered = self._registered
            incarnations = {host: n for host, n in powered.items() if registered.get(host) == n}
            sessions = {host: self._sessions.get(host, 0) for host in incarnations}
            self._last_registered = powered, RegisteredHosts(incarnations, sessions)
        return self._last_registered[1]

    def unregistered_among(self, powered: Mapping[str, int]) -> dict[str, int]:
        """Return the ``powered`` incarnations that have yet to register."""
        return {host: n for host, n in powered.items() if self._registered.get(host) != n}
