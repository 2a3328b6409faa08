"""Interface between the recorder and its sections."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

import grpc

from cluster.rpc.v1 import vrm_pb2


@dataclass(slots=True)
class Patch:
    """Changes of the tables since the last sample.

    ``tables`` has changed rows by table and key, each whole; ``None`` removes a row. ``logs`` has
    new rows of tables that only grow. ``facts`` replaces single values.
    """

    tables: dict[str, dict[str, Any]] = field(default_factory=dict)
    logs: dict[str, list[Any]] = field(default_factory=dict)
    facts: dict[str, Any] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.tables or self.logs or self.facts)

    def replace_rows(self, table: str, before: Mapping[str, Any], rows: Mapping[str, Any]) -> None:
        """Add the changes that turn the rows ``before`` into ``rows``."""
        for key in {**before, **rows}:
            if before.get(key) != rows.get(key):
                self.tables.setdefault(table, {})[key] = rows.get(key)

    def put_changed(self, table: str, before: Mapping[int, Any], rows: Mapping[int, Any]) -> None:
        """Add the ``rows`` that differ from those ``before``. No row is removed."""
        for number, row in rows.items():
            if before.get(number) != row:
                self.tables.setdefault(table, {})[str(number)] = row

    def document(self) -> dict[str, Any]:
        """Return the changes for the page."""
        parts = {"tables": self.tables, "logs": self.logs, "facts": self.facts}
        return {name: part for name, part in parts.items() if part}


class Section(Protocol):
    """One or several tables."""

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        """Add what has changed to ``patch``. Errors of gRPC end this read, and are no failure."""


def instants(message: Any, *names: str) -> Mapping[str, float | None]:
    """Return the fields ``…_s`` of ``message``, ``None`` for instants that were not reached."""
    values = {name: float(getattr(message, f"{name}_s")) for name in names}
    return {name: round(value, 3) if value >= 0 else None for name, value in values.items()}


def word(kind: Any, value: int, prefix: str) -> str:
    """Return the name of an enumeration's value in lower case, without its prefix."""
    return str(kind.Name(value)).removeprefix(prefix).lower().replace("_", "-")


Channel = grpc.aio.Channel
#: Makes a section that asks through a channel to the VRM.
MakeSection = Callable[[Channel], Section]
