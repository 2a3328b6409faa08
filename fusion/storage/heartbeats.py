"""Heartbeat region of an array: the last storage heartbeat of each host."""

from __future__ import annotations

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
        last = self._last.get(host)
        if last is None or incarnation >= last[1]:
            self._last[host] = host, incarnation, now_s, isolated

    def all(self) -> list[StorageHeartbeat]:
        """Return the heartbeats, in the order of the hosts' first ones."""
        return list(map(StorageHeartbeat._make, self._last.values()))

    def columns(self) -> tuple[tuple[Any, ...], ...]:
        """Return the same as one column for each field."""
        return tuple(zip(*self._last.values(), strict=True)) or ((),) * len(
            StorageHeartbeat._fields
        )
