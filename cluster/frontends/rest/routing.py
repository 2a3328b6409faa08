"""Routes with the rights that they require."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from cluster.frontends.accounts.rights import Right
from cluster.frontends.rest.call import Call, Json

#: Returns an object, or JSON that is written already.
Handler = Callable[[Call], Awaitable[Json | bytes]]

#: Path of the site, with which most others begin. The frame refuses other sites.
SITE = "/service/sites/{site}"


@dataclass(frozen=True, slots=True)
class Route:
    """``right`` is ``None`` where a client needs no session. The audit log has all ``changes``."""

    method: str
    path: str
    right: Right | None
    handler: Handler
    changes: bool

    @property
    def order(self) -> tuple[bool, ...]:
        """Sorts ``vms/statistics`` before ``vms/{vm}``."""
        return tuple(part.startswith("{") for part in self.path.split("/"))


class Routes:
    """Routes of one file."""

    def __init__(self) -> None:
        self.all: list[Route] = []

    def get(self, path: str, right: Right | None = Right.VIEW) -> Callable[[Handler], Handler]:
        return self.add("GET", path, right, changes=False)

    def query(self, path: str) -> Callable[[Handler], Handler]:
        """Add a route by which clients read, though they write a body."""
        return self.add("POST", path, Right.VIEW, changes=False)

    def post(self, path: str, right: Right | None) -> Callable[[Handler], Handler]:
        return self.add("POST", path, right)

    def put(self, path: str, right: Right | None) -> Callable[[Handler], Handler]:
        return self.add("PUT", path, right)

    def delete(self, path: str, right: Right | None) -> Callable[[Handler], Handler]:
        return self.add("DELETE", path, right)

    def add(
        self, method: str, path: str, right: Right | None, *, changes: bool = True
    ) -> Callable[[Handler], Handler]:
        def add(handler: Handler) -> Handler:
            self.all.append(Route(method, path, right, handler, changes))
            return handler

        return add
