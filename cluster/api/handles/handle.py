"""Handles, which read the present state at each access, and their collections."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import ClassVar

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.records import Fields, Json, Records
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver
from fusion.base.host_names import HostNames
from fusion.base.names import closest
from fusion.base.valid_names import composed
from fusion.errors import InvalidInput, NotFound

__all__ = ["Collection", "Handle"]


class Driven:
    """An object that sends its requests through the driver of its datacenter."""

    def __init__(self, driver: Driver) -> None:
        self._driver = driver


class Handle(Driven, Fields):
    """An object in a datacenter. Attributes are read on each access, so they are never stale.

    A handle compares equal to its name, and to any other handle for the same object.
    """

    #: Key of its rows that identifies it.
    _identity: ClassVar[str] = "name"
    #: Attributes that depend on outages, which take longer to read; only ``to_dict`` has them.
    _of_outages: ClassVar[tuple[str, ...]] = ()

    def __init__(self, driver: Driver, row: Row) -> None:
        super().__init__(driver)
        self._key: str = row[self._identity]
        self._name: str = row.get("name") or self._key

    @property
    def name(self) -> str:
        """Its name, which is its key in its collection."""
        return self._name

    async def _read(self, connection: Connection) -> Row:
        """Return its present row. Raises ``NotFound`` if it exists no longer."""
        raise NotImplementedError

    def _row(self) -> Row:
        return self._driver.read(self._read)

    def _field(self, name: str, row: Row | None = None) -> object:
        value = super()._field(name, self.to_dict() if name in self._of_outages else row)
        self._driver.note_read(f"{self._name}.{name}", value)
        return value

    def __eq__(self, other: object) -> bool:
        if isinstance(other, str):
            return self._name in (other, composed(other))
        if not isinstance(other, Handle):
            return NotImplemented
        return (type(other), other._driver, other._key) == (type(self), self._driver, self._key)

    def __hash__(self) -> int:
        # Handles from before and after a renaming are equal, and so need the same hash.
        return hash(self._driver.first_names.setdefault((type(self), self._key), self._name))

    def __str__(self) -> str:
        return self._name

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._name}>"


class Collection[H: Handle](Driven):
    """All objects of one kind. Index it by name, or iterate over it to get handles."""

    _handle: type[H]
    #: The kind in messages, such as ``VM``.
    _noun: ClassVar[str]
    #: The kind for ``Connection.count``, if the VRM can count these.
    _counted: ClassVar[str] = ""

    async def _read(self, connection: Connection) -> list[Row]:
        """Return the rows of all."""
        raise NotImplementedError

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        """Return rows that include that of ``name``, if it exists. It may raise ``NotFound``.

        A collection that grows with the estate must not read all rows for this.
        """
        return await self._read(connection)

    def _hosts_in(self, rows: Sequence[Row]) -> Iterable[str]:
        """Return the hosts whose domain can be left out of the names in ``rows``."""
        return ()

    def _names(self, rows: Sequence[Row]) -> HostNames:
        return HostNames(self._hosts_in(rows)).among(map(self._name_in, rows))

    def _name_in(self, row: Row) -> str:
        return str(row.get("name") or row[self._handle._identity])

    def _row_in(self, rows: Sequence[Row], name: str) -> Row | None:
        forms = (name, self._names(rows).full_name(composed(name)))
        key = self._handle._identity
        return next((row for row in rows if row.get("name") in forms or row[key] in forms), None)

    async def _known(self, connection: Connection, name: str) -> Row | None:
        """Return the row of ``name``, if exactly one object has that name or ID."""
        with suppress(NotFound, InvalidInput):
            return self._row_in(await self._read_named(connection, composed(name)), name)
        return None

    async def _find(self, connection: Connection, name: str) -> Row:
        """Return the row of ``name``. Raises ``NotFound``."""
        if row := await self._known(connection, name):
            return row
        rows = await self._read(connection)  # to explain the error
        if row := self._row_in(rows, name):
            return row
        close = closest(name, map(self._name_in, rows))
        hint = f"; did you mean {close}?" if close else ""
        raise NotFound(f"{self._noun} {name!r} not found{hint}")

    def __getitem__(self, name: str | H) -> H:
        if isinstance(name, Handle):
            return self._member(name)
        wanted = values.text(name, self._noun)
        return self._handle(self._driver, self._driver.read(lambda it: self._find(it, wanted)))

    def _member(self, handle: H) -> H:
        """Return ``handle``. Raises ``NotFound`` unless it is one of these."""
        if handle not in self:
            raise NotFound(f"{handle!r} doesn't match any {self._noun} in {self._driver.name}")
        return handle

    def __iter__(self) -> Iterator[H]:
        return (self._handle(self._driver, row) for row in self._driver.read(self._read))

    def __len__(self) -> int:
        if self._counted:
            return self._driver.read(lambda it: it.count(self._counted))
        return len(self._driver.read(self._read))

    def __contains__(self, wanted: object) -> bool:
        if isinstance(wanted, Handle):
            is_own = type(wanted) is self._handle and wanted._driver is self._driver
            return is_own and self._has(wanted)
        with suppress(InvalidInput):
            name = values.text(wanted, self._noun)
            if name and self._counted:
                return self._driver.read(lambda it: it.count(self._counted, composed(name))) > 0
            return self._driver.read(lambda it: self._known(it, name)) is not None
        return False

    def _has(self, handle: Handle) -> bool:
        """Return whether a handle of this kind and datacenter is in the collection."""
        return handle._key in self

    def matching(self, pattern: str) -> Records[H]:
        """Return the objects whose names match a pattern such as ``web-*``."""
        wanted = values.name(pattern, "pattern")
        names = set(self._names(self._driver.read(self._read)).select(wanted))
        return Records(each for each in self if each.name in names)

    def to_dicts(self) -> list[dict[str, Json]]:
        """Return all objects as their command lists them with ``--json``, in a single request."""
        return list(self._driver.read(self._read))

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of {self._driver.name}>"
