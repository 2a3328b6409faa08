"""Arguments that are a name or a handle."""

from __future__ import annotations

from cluster.api.handles.handle import Handle, name_of
from cluster.api.worlds.driver import Driver
from fusion.errors import InvalidInput


def name_in(driver: Driver, given: object, kind: type[Handle], place: str) -> str:
    """Return a name, or the identity of a handle of this datacenter. Raises ``InvalidInput``."""
    if isinstance(given, Handle) and given._driver is not driver:
        raise InvalidInput(f"{place}: {given!r} belongs to another datacenter")
    return name_of(given, kind, place)


def optional_name(driver: Driver, given: object, kind: type[Handle], place: str) -> str:
    """Return the same as ``name_in``, and an empty text for None."""
    return "" if given is None else name_in(driver, given, kind, place)
