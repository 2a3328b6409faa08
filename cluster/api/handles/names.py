"""Arguments that are a name or a handle."""

from __future__ import annotations

from cluster.api import values
from cluster.api.handles.handle import Handle
from cluster.api.operations.arguments import several
from cluster.api.worlds.driver import Driver
from fusion.errors import InvalidInput


def check_own(driver: Driver, given: Handle, place: str) -> None:
    """Raise ``InvalidInput`` for a handle of another datacenter."""
    if given._driver is not driver:
        raise InvalidInput(f"{place}: {given!r} belongs to another datacenter")


def name_in(driver: Driver, given: object, kind: type[Handle], place: str) -> str:
    """Return a name, or the identity of a handle of this datacenter. Raises ``InvalidInput``."""
    if not isinstance(given, Handle):
        return values.name(given, place)
    check_own(driver, given, place)
    if not isinstance(given, kind):
        raise InvalidInput(f"{place}: expected {kind.__name__}, got {given!r}")
    return given._key


def optional_name(driver: Driver, given: object, kind: type[Handle], place: str) -> str:
    """Return a name or the identity of a handle, like ``name_in``; an empty text for None."""
    return "" if given is None else name_in(driver, given, kind, place)


def plain_name(driver: Driver, given: object, kinds: tuple[type[Handle], ...], place: str) -> str:
    """Return a name, or that of a handle, for requests that take no ids."""
    if not isinstance(given, Handle):
        return values.name(given, place)
    if not isinstance(given, kinds):
        raise InvalidInput(f"{place}: expected {kinds[0].__name__}, got {given!r}")
    check_own(driver, given, place)
    given._row()  # it may be deleted, and another one may have its name
    return given.name


def plain_names(
    driver: Driver, given: object, kinds: tuple[type[Handle], ...], place: str
) -> list[str]:
    """Return the names of one or several; None has none."""
    return [] if given is None else [plain_name(driver, it, kinds, place) for it in several(given)]
