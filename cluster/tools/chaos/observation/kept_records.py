"""Records of the VRM since the beginning of a run, also those that it has deleted meanwhile."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from typing import Protocol


class _Numbered(Protocol):
    @property
    def number(self) -> int: ...


class KeptRecords[Record: _Numbered]:
    """Records of one kind. ``ask`` gets a number and a time limit, and returns the later ones."""

    def __init__(
        self,
        ask: Callable[[int, float], Awaitable[Iterable[Record]]],
        has_ended: Callable[[Record], bool],
    ) -> None:
        self._ask = ask
        self._has_ended = has_ended
        self._records: dict[int, Record] = {}
        #: Records up to this number are not read again.
        self.after = 0

    async def skip(self, limit_s: float) -> None:
        """Leave out all present records. Raises ``AioRpcError``."""
        self.after = max((each.number for each in await self._ask(0, limit_s)), default=0)

    async def read(self, limit_s: float) -> list[Record]:
        """Read the new and the changed ones, and return all. Raises ``AioRpcError``."""
        found = {each.number: each for each in await self._ask(self.after, limit_s)}
        self._records |= found
        under_way = (number for number, each in found.items() if not self._has_ended(each))
        self.after = min(under_way, default=max(found, default=self.after) + 1) - 1
        return list(self._records.values())
