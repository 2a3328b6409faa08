"""Surroundings of the REST interface: all that it needs besides the connection to the VRM."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from fusion.base.calendar import DEFAULT_START

#: Receives each entry of the audit log, with values that fit into JSON.
Audit = Callable[[dict[str, Any]], None]


def _discard(_: dict[str, Any]) -> None:
    """Keep no audit log."""


@dataclass(frozen=True, slots=True)
class RestSettings:
    """Settings of one server.

    ``elapsed_s`` is a clock that never goes back; sessions end by it, and by ``advanced_s``, the
    time by which a simulation was advanced. ``new_token`` returns text that nobody can guess.
    """

    datacenter: str
    user: str
    password: str
    elapsed_s: Callable[[], float]
    new_token: Callable[[], str]
    advanced_s: Callable[[], float] = lambda: 0.0
    address: str = "127.0.0.1"
    starts_at: datetime = DEFAULT_START  # date of emulated second 0
    audit: Audit = _discard
    keeps_calls_open: bool = True  # to the VRM; that saves nothing within one process
