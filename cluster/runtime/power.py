"""Seam to the power of hosts."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from fusion.hosts.changes import HostChange


class PowerCut(NamedTuple):
    """Loss of the power of a whole site. While it lasts, ``ended_ago_s`` is None."""

    began_ago_s: float
    ended_ago_s: float | None


class PowerOn(NamedTuple):
    """Beginning of an incarnation of a host."""

    host: str
    incarnation: int
    ago_s: float


class SitePower(NamedTuple):
    """Record of power control about everything but single hosts."""

    #: Time since each array that boots has got its power; of a pair, by node or by array.
    array_booted_s: Mapping[str, float]
    #: The last ones, oldest first.
    cuts: Sequence[PowerCut]


class Power(Protocol):
    """Power control of physical hosts; each power-on is a new incarnation."""

    async def on(self, host: str) -> int:
        """Switch ``host`` on; return its incarnation, even if it was on already."""
        ...

    async def off(self, host: str) -> int:
        """Cut the power of ``host`` immediately; return the ended incarnation, or 0."""
        ...

    async def reset(self, host: str) -> int:
        """Cut the power and switch on again; return the new incarnation."""
        ...

    async def lost_ago_s(self, host: str, incarnation: int) -> float | None:
        """Return how long ago an incarnation of ``host`` lost its power.

        ``None`` where it has power, or where no loss is recorded. Raises ``FusionError``.
        """
        ...

    async def without_power(self) -> Sequence[str]:
        """Return the hosts that are off. Raises ``FusionError``."""
        ...

    async def site_power(self) -> SitePower:
        """Return the arrays that boot, and the last power cuts. Raises ``FusionError``."""
        ...

    async def change_hosts(self, changes: Sequence[HostChange]) -> None:
        """Install and remove hosts, by all ``changes`` since the launch; new ones have no power.

        Raises ``Refused`` where hosts cannot change, also without any ``changes``.
        """
        ...


class PowerLosses:
    """Record of the last losses of power of each host by incarnation, and of its last power-on."""

    #: Number of incarnations of a host whose end is recorded.
    KEPT = 16

    def __init__(self) -> None:
        self._ended_s: dict[str, dict[int, float]] = {}
        self._began: dict[str, tuple[int, float]] = {}

    def add(self, host: str, incarnation: int, now_s: float) -> None:
        """Record that an incarnation of ``host`` loses its power now; its first loss counts."""
        ended_s = self._ended_s.setdefault(host, {})
        ended_s.setdefault(incarnation, now_s)
        if len(ended_s) > self.KEPT:
            del ended_s[next(iter(ended_s))]

    def note_power_on(self, host: str, incarnation: int, now_s: float) -> None:
        self._began[host] = incarnation, now_s

    def power_ons(self, off: Collection[str], now_s: float) -> list[PowerOn]:
        """Return the beginning of the present incarnation of each host that is not ``off``."""
        return [
            PowerOn(host, incarnation, now_s - at_s)
            if self.ago_s(host, incarnation, now_s) is None
            else PowerOn(host, incarnation + 1, 0.0)  # it is being switched on again
            for host, (incarnation, at_s) in self._began.items()
            if host not in off
        ]

    def ago_s(self, host: str, incarnation: int, now_s: float) -> float | None:
        """Return how long ago an incarnation of ``host`` lost its power, ``None`` if unknown."""
        ended_s = self._ended_s.get(host, {}).get(incarnation)
        return None if ended_s is None else now_s - ended_s
