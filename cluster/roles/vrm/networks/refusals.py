"""Refusals of changes by operators, with the place of the mistake and a remedy."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from fusion.base.violation import Violation
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.networks.checks import unknown
from fusion.networks.gateway import GATEWAY

NO_SWITCH = (
    "this datacenter has no distributed switch; add 'networks: {}' to its file and launch it "
    "again, or try 'fusion up tour', which has one"
)


def check_existence(noun: str, name: str, known: Collection[str], *, replace: bool) -> None:
    """Raise ``NotFound`` if an object to ``replace`` is not ``known``.

    Raises ``InvalidInput`` if a new one is.
    """
    exists = name in known and name != GATEWAY
    if replace and not exists:
        hint = unknown("name", noun, name, known).sentence.partition("; ")[2]
        raise NotFound(f"{noun} {name!r} not found; {hint}")
    if not replace and exists:
        raise InvalidInput(f"name: {noun} {name!r} already exists; choose another name")


def refuse(faults: Iterable[Violation]) -> None:
    """Raise ``InvalidInput`` for the first of ``faults``."""
    for fault in faults:
        raise InvalidInput(f"{fault.field}: {fault.sentence}")


def configured[T](part: T | None) -> T:
    """Return a part of the distributed switch. Raises ``Refused`` in datacenters without one."""
    if part is None:
        raise Refused(NO_SWITCH)
    return part
