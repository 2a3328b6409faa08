"""Heartbeat region of an array: the last storage heartbeat of each host."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple


class StorageHeartbeat(NamedTuple):
    """Last heartbeat of a host. ``isolated`` is the host's own judgement."""

    host: str
    incarnation: int
    received_s: float
    isolated: bool


class HeartbeatRegion:
    """Last heartbeat of each host. It is not durable, since hosts write it all the time."""

    def __init__(self) -> None:
        # Plain tuples: each renewal replaces those of all its hosts.
        self._last: dict[str, tuple[str, int, float, bool]] = {}

    def touch(self, host: str, incarnation: int, now_s: float, isolated: bool) -> None:
        """Record a heartbeat, unless a later incarnation has sent one."""
        self.touch_all((host,), (incarnation,), now_s, (isolated,))

    def touch_all(
        self,
        hosts: Sequence[str],
        incarnations: Sequence[int],
        now_s: float,
        isolated: Sequence[bool],
    ) -> None:
        """Do as ``touch`` for the columns of a renewal."""
        known = self._last
        for beat in zip(hosts, incarnations, [now_s] * len(hosts), isolated, strict=True):
            if beat[1] >= known.get(beat[0], beat)[1]:
                known[beat[0]] = beat

    def age(self, before_s: float, by_s: float) -> None:
        """Make the heartbeats from ``before_s`` older, as their hosts stay silent in a skip."""
        for host, incarnation, received_s, isolated in self.all():
            if received_s < before_s:
                self._last[host] = host, incarnation, received_s - by_s, isolated

    def all(self) -> list[StorageHeartbeat]:
        """Return the heartbeats, in the order of the hosts' first ones."""
        return list(map(StorageHeartbeat._make, self._last.values()))

    def columns(self) -> tuple[tuple[Any, ...], ...]:
        """Return the heartbeats as one column for each field."""
        return tuple(zip(*self._last.values(), strict=True)) or ((),) * len(
            StorageHeartbeat._fields
        )
