"""Services of a party."""

from __future__ import annotations

import sys
from typing import Any

import grpc


def add_services(server: grpc.aio.Server, *services: object) -> None:
    """Let ``server`` answer calls to ``services``, whose base classes are generated.

    The function that does so for ``AlarmsServicer`` is ``add_AlarmsServicer_to_server``, beside it.
    """
    for service in services:
        for base in type(service).__mro__:
            add = getattr(sys.modules[base.__module__], f"add_{base.__name__}_to_server", None)
            if add is not None:
                add(service, server)


class Services:
    """Services and parts for checks, which capabilities add while they are built."""

    def __init__(self) -> None:
        self._services: list[object] = []
        self._parts: dict[type, Any] = {}

    def serve(self, *services: object) -> None:
        """Answer calls to ``services``, and ``show`` them."""
        self._services += services
        self.show(*services)

    def show(self, *parts: object) -> None:
        """Let invariants, reports and tests read ``parts``, which they find by their classes."""
        self._parts.update({type(part): part for part in parts})

    def part[T](self, kind: type[T]) -> T:
        """Return the part of a class. Raises ``KeyError`` if no capability shows one."""
        found: T = self._parts[kind]
        return found

    def register(self, server: grpc.aio.Server) -> None:
        """Add all services to ``server``."""
        add_services(server, *self._services)
