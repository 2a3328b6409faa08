"""Dispatch of all questions and orders of the page, which arrive at one address."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import Protocol

from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from cluster.api.connection import Connection
from cluster.api.operations.rolling import list_rolls
from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.bodies import read_body
from cluster.runtime.log import Logger
from cluster.tools.console.access import Visitor
from cluster.tools.console.documents import Key, read_document, text, values_of
from cluster.tools.console.offers import describe_host, describe_vm, new_vm_defaults
from cluster.tools.console.orders import ORDERS, Json
from cluster.tools.console.page_connection import Away, PageConnection
from fusion.errors import InvalidInput

log = Logger(__name__)

Question = Callable[[Json], Awaitable[Json]]


class Control(Protocol):
    """Questions and orders beside those to the VRM; all need the right to manage hosts."""

    @property
    def questions(self) -> Mapping[str, Question]: ...


class RequestDispatcher:
    """Dispatches the JSON requests of the console's page by their key ``do``.

    Each question and order names the right that it needs, which is checked before the VRM is
    called.
    """

    def __init__(self, connection: Connection, *controls: Control) -> None:
        self._connection = connection
        self._questions: dict[str, tuple[Right, Question]] = {
            # These two released requests return the details that the page's forms need.
            "vm.look": (Right.VIEW, self._describe_vm),
            "vm.defaults": (Right.VIEW, self._describe_new_vm),
            "host.look": (Right.VIEW, self._describe_host),
            "host.rolls": (Right.VIEW, self._list_rolls),
        }
        for control in controls:
            self._questions |= {
                do: (Right.MANAGE_HOSTS, question) for do, question in control.questions.items()
            }

    async def handle(self, request: Request, visitor: Visitor) -> Response:
        """Answer a request of the page."""
        document = read_document(await read_body(request))
        try:
            return JSONResponse(await self.answer(document, visitor))
        except Away as away:
            return JSONResponse({"problem": str(away), "away": True}, 503)

    async def answer(self, document: Json, visitor: Visitor) -> Json:
        """Return the answer to ``document``. Raises ``FusionError`` if it is refused."""
        do = document.pop("do", None)
        if do == "orders":
            return {"orders": self.orders_of(visitor)}
        if isinstance(do, str) and do in self._questions:
            right, question = self._questions[do]
            visitor.need(right)
            return await question(document)
        if not isinstance(do, str) or do not in ORDERS:
            raise InvalidInput(f"do: must be one of {', '.join([*ORDERS, *self._questions])}")
        answer = await ORDERS[do].carry_out(self._connection, document, visitor)
        log.info("order", do=do, by=visitor.user, **document)
        return answer

    def orders_of(self, visitor: Visitor) -> list[str]:
        """Return what ``visitor`` may ask for."""
        rights = {do: order.right for do, order in ORDERS.items()}
        rights |= {do: right for do, (right, _) in self._questions.items()}
        return [do for do, right in rights.items() if right in visitor.rights]

    async def _describe_vm(self, document: Json) -> Json:
        return await describe_vm(PageConnection(self._connection), _named(document, "vm"))

    async def _describe_new_vm(self, document: Json) -> Json:
        values_of(document, {})
        return new_vm_defaults()

    async def _describe_host(self, document: Json) -> Json:
        return await describe_host(PageConnection(self._connection), _named(document, "host"))

    async def _list_rolls(self, document: Json) -> Json:
        values_of(document, {})
        return {"rolls": await list_rolls(PageConnection(self._connection))}


def _named(document: Json, key: str) -> str:
    name: str = values_of(document, {key: Key(text, required=True)})[key]
    return name
