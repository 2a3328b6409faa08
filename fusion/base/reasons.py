"""Obstacles as the types of reasons, so that nobody has to recognise them by their words.

Reasons of refusals are sentences, which pass through decisions, errors and tasks. The function that
finds an obstacle in the datacenter returns its sentence as ``Blocked``. A longer sentence keeps
that type through ``caused_by``. Messages and stores have the kind beside the text. A mistake in the
order, or a state that passes by itself, is a plain string.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from enum import StrEnum


class Reason(str):
    """Sentence with a ``brief`` form for accounts: "memory: at most 25 GiB free, 40 GiB needed"."""

    brief = ""
    remedy = ""  # for all that have the same brief form


class ObstacleKind(StrEnum):
    """Trait of a datacenter that prevents an order. Stores and JSON have these values."""

    ROOM = "room"
    RULE = "rule"
    PINNED = "pinned"
    DISKS = "disks"  # they are local or shared, or the VM has none
    DEVICE = "device"
    CPU_MODEL = "cpu-model"
    NETWORK = "network"
    NO_HOST = "no-host"  # no other one is in service
    QUORUM = "quorum"
    POOL = "pool"
    SETTING = "setting"  # any other one


class Blocked(Reason):
    """Reason that the datacenter, as it is built and set up, does not allow an order."""

    kind: ObstacleKind

    def __str__(self) -> str:
        return self  # so that ``str(error)`` has the type of the error's reason


class LackOfRoom(Blocked):
    """Reason that hosts, the failover reserve or a datastore have too little capacity."""

    kind = ObstacleKind.ROOM
    short_bytes = 0  # if a whole datastore is too small


def short_by(short_bytes: int, brief: str, remedy: str, opening: str = "") -> LackOfRoom:
    """Return the reason that a whole datastore is too small."""
    reason = LackOfRoom(f"{opening}{brief}; {remedy}")
    reason.short_bytes, reason.brief, reason.remedy = short_bytes, brief, remedy
    return reason


def blocked_by(kind: ObstacleKind, text: str) -> Blocked:
    if kind is ObstacleKind.ROOM:
        return LackOfRoom(text)
    reason = Blocked(text)
    reason.kind = kind
    return reason


def obstacle_of(reason: str | Exception) -> str:
    """Return the value of the kind of ``reason``, as messages have it; empty if it has none."""
    text = str(reason)
    return text.kind.value if isinstance(text, Blocked) else ""


def with_obstacle(text: str, obstacle: str) -> str:
    """Return ``text`` with the kind that ``obstacle_of`` gave; as it is for an unknown kind."""
    kind = next((kind for kind in ObstacleKind if kind == obstacle), None)
    return text if kind is None else blocked_by(kind, text)


def is_lack_of_room(reason: str | Exception) -> bool:
    return isinstance(str(reason), LackOfRoom)


def plain_text(reason: str | Exception) -> str:
    """Return ``reason`` without its type, for libraries that take no subclass of ``str``."""
    return str.__str__(str(reason))


def typed_reason(text: str, lacks_room: bool) -> str:
    """Return ``text`` with its type, from a message in which only room can be an obstacle."""
    return LackOfRoom(text) if lacks_room else text


def with_brief(text: str, brief: str, remedy: str) -> Reason:
    """Return ``text`` with the parts from which many reasons are summed up."""
    reason = blocked_by(text.kind, text) if isinstance(text, Blocked) else Reason(text)
    reason.brief = brief
    reason.remedy = remedy
    return reason


def caused_by(text: str, *causes: str | Exception) -> str:
    """Return ``text`` with an obstacle of its ``causes``: a lack of room, or else the first."""
    kinds = [reason.kind for reason in map(str, causes) if isinstance(reason, Blocked)]
    if ObstacleKind.ROOM in kinds:
        return LackOfRoom(text)
    return blocked_by(kinds[0], text) if kinds else text


def about(name: str, reason: str, opening: str = "", otherwise: str = "") -> str:
    """Return ``reason`` after an ``opening`` with the subject's ``name``, by default just the name.

    A reason that already names the subject follows ``otherwise`` instead, or stands alone.
    """
    is_named = re.search(rf"(?<![\w.-]){re.escape(name)}(?![\w-]|\.\w)", reason)
    start = otherwise if is_named else opening or name
    return caused_by(f"{start}: {reason}", reason) if start else reason


def explain_room_once[Subject](reasons: Iterable[tuple[Subject, str]]) -> list[tuple[Subject, str]]:
    """Return subjects with their reasons. One lack of room comes first, and the others come last
    and in short, since they would repeat its figures and its advice.
    """
    lacking, others = [], []
    for subject, reason in reasons:
        if is_lack_of_room(reason):
            lacking.append((subject, reason))
        else:
            others.append((subject, reason))
    further = [(subject, LackOfRoom("no room either")) for subject, _ in lacking[1:]]
    return [*lacking[:1], *others, *further]
