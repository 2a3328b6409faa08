"""Written orders, checked by their own operations before any datacenter runs."""

from __future__ import annotations

import shlex
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any, NoReturn

from cluster.api.connection import Connection
from cluster.api.orders.command import Command
from cluster.api.orders.table import COMMANDS, LEFT_OUT, SHORT
from fusion.base.names import suggestion
from fusion.base.not_modelled import not_modelled
from fusion.errors import InvalidInput


@dataclass(frozen=True, slots=True)
class ParsedOrder:
    """The command ``name`` about each of its ``targets``, with its other ``arguments``."""

    name: str
    targets: tuple[str, ...] = ()
    arguments: tuple[str, ...] = ()

    @property
    def command(self) -> Command:
        return COMMANDS[self.name]

    def about(self, target: str) -> ParsedOrder:
        return replace(self, targets=(target,))

    async def send(self, connection: Connection) -> object:
        """Carry it out for its one target, or without any. Raises ``FusionError``."""
        if self.name not in COMMANDS:  # in a record of a later version
            raise InvalidInput(f"this version doesn't support the command {self.name!r}")
        return await self.command.run(connection, [*self.targets, *self.arguments])


def read_order(written: str | Sequence[str], *, selected: bool = False) -> ParsedOrder:
    """Return the order of a command line, or of its words. Raises ``InvalidInput``.

    One whose targets are ``selected`` elsewhere names none itself.
    """
    try:
        words = shlex.split(written) if isinstance(written, str) else list(written)
    except ValueError:
        raise InvalidInput("missing closing quote") from None
    name, words = _named(words[1:] if words[:1] == ["fusion"] else words)
    command = COMMANDS[name]
    arguments, options = command.split(words)
    if selected and command.role is None:
        raise InvalidInput(f"{name} has no targets to select; it takes {command.usage}")
    taken = len(arguments) if len(command.positions) == 1 else 1
    taken = 0 if selected or command.role is None else taken
    targets = tuple(each for word in arguments[:taken] for each in word.split(",") if each)
    order = ParsedOrder(name, targets, (*arguments[taken:], *options))
    first_request(order.about("target") if selected or targets else order)
    return order


def short_order(word: str, target: str, *options: str) -> ParsedOrder:
    """Return the order that one of the ``SHORT`` words stands for."""
    name, rest = _named(SHORT[word].split())
    return ParsedOrder(name, (target,), (*rest, *options))


def begins_order(word: str) -> bool:
    """Return whether ``word`` is the first one of a command."""
    first = {name.split()[0] for name in (*COMMANDS, *LEFT_OUT, "fusion")}
    return _spelled([word]) in first


def first_request(order: ParsedOrder, request_id: str = "") -> tuple[str, Any]:
    """Return the gRPC method and the message with which ``order`` begins, and send nothing.

    Operations check their arguments before that, so this raises ``InvalidInput`` as they do. The
    method is empty if the operation begins by reading the deployment or the sites.
    """
    try:
        order.send(_Unconnected(request_id)).send(None)
    except _Reached as reached:
        return reached.method, reached.message
    raise AssertionError(f"{order.name} waits before it has sent anything")


def _named(words: Sequence[str]) -> tuple[str, list[str]]:
    """Return the command with which ``words`` begin, and the other words."""
    heads = {length: _spelled(words[:length]) for length in (3, 2, 1)}
    for length, name in heads.items():
        if name in COMMANDS:
            return name, list(words[length:])
        if name in LEFT_OUT:
            raise InvalidInput(f"{name} can't be used here: {LEFT_OUT[name]}")
    # The longest beginning that commands have, and the word that none of them has after it.
    known = next((n for n in (2, 1) if any(c.startswith(f"{heads[n]} ") for c in COMMANDS)), 0)
    known = min(known, len(words))
    group = f"{heads[known]} " if known else ""
    following = dict.fromkeys(c.split()[known] for c in COMMANDS if c.startswith(group))
    listed = f"{f'after {group.strip()}, ' if known else ''}choose from {', '.join(following)}"
    wrong = heads[known + 1]
    if len(words) > known and (lacking := not_modelled(words[known])):
        raise InvalidInput(f"{wrong!r} is not a command; {lacking}")
    hint = suggestion(wrong, [group + word for word in following], listed)
    raise InvalidInput(f"{wrong!r} is not a command; {hint if len(words) > known else listed}")


def _spelled(words: Sequence[str]) -> str:
    return " ".join(words).lower().replace("_", "-")


class _Reached(Exception):
    """An operation has passed its checks, and needs the datacenter."""

    def __init__(self, method: str = "", message: object = None) -> None:
        self.method, self.message = method, message


class _Absent:
    """Stands for all that a connection leads to. In its stubs, each method is its own name."""

    def channel(self, *_: object) -> _Absent:
        return self

    def unary_unary(self, method: str, *_: object, **__: object) -> str:
        return method

    unary_stream = stream_unary = stream_stream = unary_unary

    def check_new_host(self, name: str) -> None:
        """Accept any name, since only launched datacenters have files for their hosts."""

    def __getattr__(self, name: str) -> NoReturn:
        raise _Reached


class _Unconnected(Connection):
    def __init__(self, request_id: str) -> None:
        absent: Any = _Absent()
        super().__init__("", absent, absent, "", deployment=absent, sites=absent)
        self._request_id = request_id

    def request_id(self) -> str:
        return self._request_id

    async def call[Result](
        self, method: Callable[..., Awaitable[Result]], request: Any, limit_s: float = 0.0
    ) -> Result:
        raise _Reached(str(method), request)
