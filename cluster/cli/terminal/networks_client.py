"""Connection of the command line to the distributed switch, and output of its objects."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.errors import InvalidInput

Reply = TypeVar("Reply")


def ask_networks(
    datacenter: str | None,
    method: Callable[[NetworksStub], Callable[..., Awaitable[Reply]]],
    request: Any,
) -> Reply:
    """Return the answer of the VRM of ``datacenter``."""

    async def question(client: RemoteConnection) -> Reply:
        return await client.call(method(NetworksStub(client.channel)), request)

    return ask(datacenter, question)


def positive(option: str, number: int) -> int:
    """Return ``number``. Raises ``InvalidInput`` that names ``option`` if it is below 0."""
    if number < 0:
        raise InvalidInput(f"{option}: {number} is below 0")
    return number


def words(text: str) -> list[str]:
    """Return the parts of ``text`` between commas."""
    return [part.strip() for part in text.split(",") if part.strip()]


def print_row(row: Row, sentence: str = "", *, json: bool) -> None:
    """Print ``row``, or ``sentence`` in its place."""
    if json:
        output.document(row)
    elif sentence:
        print(sentence)
    else:
        for key, value in row.items():
            text = ", ".join(value) if isinstance(value, list) else value
            text = {True: "yes", False: "no"}[value] if isinstance(value, bool) else text
            print(f"{key.replace('_', ' '):<16}{text or '-'}")
