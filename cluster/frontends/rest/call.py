"""One request of a client, with everything that its handler needs."""

from __future__ import annotations

from collections.abc import AsyncIterable, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from typing import Any

import grpc
from starlette.datastructures import Headers, QueryParams

from cluster.frontends.accounts.users import Accounts
from cluster.frontends.http.bodies import parse_body
from cluster.frontends.http.errors import invalid
from cluster.frontends.identities import Urns
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.sessions import Sessions
from cluster.frontends.rest.settings import RestSettings
from cluster.frontends.rest.views.storage_types import StorageTypes
from cluster.rpc.errors import management_refusal
from cluster.rpc.v1 import annotations_pb2 as pb
from cluster.rpc.v1.annotations_pb2_grpc import AnnotationsStub
from cluster.rpc.v1.vrm_pb2 import Task
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.base.calendar import date_of

#: Longest wait for a VRM that restarts. On a busy machine it answers again after ten seconds.
VRM_PATIENCE_S = 30.0
#: Attempts within that time. Each waits for a connection, so more mean that the VRM is sound.
_ATTEMPTS = 5

Json = dict[str, Any]


@dataclass(slots=True)
class Context:
    """Parts that all requests share."""

    channel: grpc.aio.Channel
    settings: RestSettings
    urns: Urns
    accounts: Accounts
    sessions: Sessions
    stubs: dict[Any, Any] = field(default_factory=dict)
    vm_lists: Any = None  # see vm_lists.py
    template_ids: dict[str, str] = field(default_factory=dict)  # by task, and by name
    recorder: Any = None  # see recorder.py
    memory: Mapping[int, float] = field(default_factory=dict)  # replaced by measurements.py
    host_addresses: dict[str, str] = field(default_factory=dict)  # see host_addresses.py
    storage_types: StorageTypes | None = None  # see storage_queries.py
    tolerated: set[str] = field(default_factory=set)  # see tolerance.py


def header_text(headers: Headers, name: str) -> str:
    """Return the header ``name``, or "". Clients write other letters than ASCII in UTF-8."""
    value = headers.get(name, "")
    try:
        return value.encode("latin-1").decode()
    except UnicodeDecodeError:
        return value


def is_cinder(headers: Headers) -> bool:
    """Return whether the client is OpenStack's volume driver.

    It cannot read errors with a body: it fails, and neither logs in again nor sees that what it
    deletes is gone.
    """
    return "VRM-HTTP-Client for OpenStack" in headers.get("user-agent", "")


class Call:
    """A request: ``query``, ``body`` and ``path`` from the client; ``ask()`` for the VRM."""

    def __init__(
        self,
        context: Context,
        *,
        path: Mapping[str, str],
        query: QueryParams,
        headers: Headers,
        raw_body: bytes,
        user: str,
    ) -> None:
        self.context = context
        self.urns = context.urns
        self.path = path  # values of the parameters in the path of the route
        self.headers = headers
        self.user = user
        self.answer_headers: dict[str, str] = {}
        self._query = query
        self._raw_body = raw_body

    # Request

    @cached_property
    def query(self) -> Fields:
        """Values after the question mark; repeated ones are lists."""
        values: dict[str, Any] = {}
        for key, value in self._query.multi_items():
            values.setdefault(key.lower(), []).append(value)
        return Fields({key: some if len(some) > 1 else some[0] for key, some in values.items()})

    @cached_property
    def body(self) -> Fields:
        """The JSON object that the client sent; empty if there is none."""
        value = self.json
        if not isinstance(value, dict):
            raise invalid("the body must be a JSON object")
        return Fields(value)

    @cached_property
    def body_objects(self) -> list[Fields]:
        """The objects of a body that is a JSON list, or the only one."""
        value = self.json
        return Fields({"body": value if isinstance(value, list) else [value]}).objects("body")

    @cached_property
    def json(self) -> Any:
        return parse_body(self._raw_body)

    def header(self, name: str) -> str:
        return header_text(self.headers, name)

    # VRM

    @property
    def vrm(self) -> VrmStub:
        return self.stub(VrmStub)

    def stub[Stub](self, make: Callable[[grpc.aio.Channel], Stub]) -> Stub:
        """Return the stub of another service of the VRM, such as ``VmSnapshotsStub``."""
        stubs = self.context.stubs
        if make not in stubs:
            stubs[make] = make(self.context.channel)
        found: Stub = stubs[make]
        return found

    async def ask[Reply](self, method: Callable[..., Awaitable[Reply]], request: Any) -> Reply:
        """Return the VRM's answer. The frame converts errors into responses.

        While the VRM restarts, the request waits; one whose connection broke is repeated, which is
        harmless because orders have a ``request_id``.
        """
        try:
            return await self._patiently(lambda wait: method(request, **wait))
        except grpc.aio.AioRpcError as failure:
            refused = failure.code() is grpc.StatusCode.FAILED_PRECONDITION
            if not (refused and hasattr(request, "request_id") and await self.wait_for_states()):
                raise
        return await self._patiently(lambda wait: method(request, **wait))

    async def wait_for_states(self) -> bool:
        """Return whether the VRM had to learn the states of hosts and VMs, and knows them now.

        After its restart, VMs are unknown until their hosts have registered again.
        """
        wait = self.stub(AnnotationsStub).WaitForStates
        try:
            answer: pb.WaitForStatesResponse = await self._patiently(
                lambda limits: wait(pb.WaitForStatesRequest(), **limits)
            )
        except grpc.aio.AioRpcError:
            return False
        return answer.waited

    async def collect[Reply](
        self, method: Callable[..., AsyncIterable[Reply]], request: Any
    ) -> list[Reply]:
        """Return all messages of an answer that is a stream, with the same patience."""

        async def read(wait: dict[str, Any]) -> list[Reply]:
            return [message async for message in method(request, **wait)]

        return await self._patiently(read)

    async def _patiently[Reply](self, send: Callable[[dict[str, Any]], Awaitable[Reply]]) -> Reply:
        elapsed_s = self.context.settings.elapsed_s
        end_s, attempt = elapsed_s() + VRM_PATIENCE_S, 1
        while True:
            try:
                return await send({"timeout": end_s - elapsed_s(), "wait_for_ready": True})
            except grpc.aio.AioRpcError as failure:
                again = failure.code() is grpc.StatusCode.UNAVAILABLE and attempt < _ATTEMPTS
                if not again or management_refusal(failure) or elapsed_s() >= end_s:
                    raise
            attempt += 1

    def request_id(self) -> str:
        """Return a new identity for an order to the VRM."""
        return self.context.settings.new_token()

    # Response

    def page[Row](self, name: str, rows: Sequence[Row], view: Callable[[Row], Json]) -> Json:
        """Return ``{"total": …, name: […]}`` with the page of ``rows`` that the client requests.

        Clients give ``limit`` and ``offset`` in the query or in the body. Without a limit, or with
        0, all rows follow.
        """
        return {"total": len(rows), name: [view(row) for row in self.page_of(rows)]}

    def page_of[Row](self, rows: Sequence[Row]) -> Sequence[Row]:
        """Return the ``rows`` that are on the requested page."""
        limit, offset = self.page_bounds()
        return rows[offset : offset + limit] if limit else rows[offset:]

    def page_bounds(self) -> tuple[int, int]:
        """Return the limit and the offset that the client gives; 0 is no limit."""
        asked = self.query if "limit" in self.query or "offset" in self.query else self._in_body()
        limit, offset = asked.integer("limit") or 0, asked.integer("offset") or 0
        if limit < 0 or offset < 0:
            raise invalid("limit and offset cannot be negative")
        return limit, offset

    def _in_body(self) -> Fields:
        return self.body if isinstance(self.json, dict) else Fields({})

    def started(self, task: Task, *created: str) -> Json:
        """Return the answer to an order: its task, and the parts of the URN of a new object."""
        urn = self.urns.both("tasks", task.id)
        answer = {"taskUrn": urn["urn"], "taskUri": urn["uri"]}
        return answer | (self.urns.both(*created) if created else {})

    def date(self, at_s: float) -> str | None:
        """Return the date of an emulated instant as FusionCompute writes it; ``None`` if never."""
        if at_s < 0:
            return None
        date: datetime = date_of(self.context.settings.starts_at, at_s)
        return date.strftime("%Y-%m-%d %H:%M:%S")
