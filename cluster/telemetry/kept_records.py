"""A reader of the VRM's numbered records, such as failovers, which change until they end.

Each read starts at the oldest record that hadn't ended. Experiments and simulated runs use
``read``, which keeps records after the VRM has deleted them. The state history stores its own rows,
so it uses ``read_recent``.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Protocol


class _Numbered(Protocol):
    @property
    def number(self) -> int: ...


class KeptRecords[Record: _Numbered]:
    """Records of one kind. ``ask`` gets a number and a time limit, and returns the later ones."""

    def __init__(
        self,
        ask: Callable[[int, float | None], Awaitable[Sequence[Record]]],
        has_ended: Callable[[Record], bool],
    ) -> None:
        self._ask = ask
        self._has_ended = has_ended
        self._records: dict[int, Record] = {}
        #: Records up to this number are not read again.
        self.after = 0
        #: Whether the last read found a record that can still change.
        self.under_way = False

    async def skip(self, limit_s: float) -> None:
        """Leave out all present records. Raises ``AioRpcError``."""
        self.after = max((each.number for each in await self._ask(0, limit_s)), default=0)

    async def read(self, limit_s: float | None = None) -> list[Record]:
        """Read the new and the changed ones, and return all. Raises ``AioRpcError``."""
        found = await self.read_recent(limit_s)
        self._records |= {each.number: each for each in found}
        return list(self._records.values())

    async def read_recent(self, limit_s: float | None = None) -> Sequence[Record]:
        """Return those that may be new or changed, without keeping them. Raises ``AioRpcError``."""
        found = await self._ask(self.after, limit_s)
        unfinished = [each.number for each in found if not self._has_ended(each)]
        last = max((each.number for each in found), default=self.after)
        self.after = min(unfinished, default=last + 1) - 1
        self.under_way = bool(unfinished)
        return found
