"""Pauses and speeds that people request on the page."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from cluster.live.time_control import TimeControl
from cluster.tools.console.documents import Key, values_of
from fusion.base.time_status import TimeStatus
from fusion.errors import InvalidInput

Json = dict[str, Any]


class TimeRequests:
    """Changes the time of the datacenter. Repeating a request changes nothing."""

    def __init__(self, control: TimeControl) -> None:
        self._control = control
        self.questions: Mapping[str, Callable[[Json], Awaitable[Json]]] = {
            "time.pause": self.pause,
            "time.resume": self.resume,
            "time.speed": self.set_speed,
        }

    async def pause(self, document: Json) -> Json:
        _values(document, {})
        await self._control.pause()
        return {}

    async def resume(self, document: Json) -> Json:
        _values(document, {})
        await self._control.resume()
        return {}

    async def set_speed(self, document: Json) -> Json:
        values = _values(document, {"speed": Key(_number, required=True)})
        await self._control.set_speed(values["speed"])
        return {}


def time_facts(status: TimeStatus) -> Json:
    """Return the state of time for the page."""
    return {
        "speed": status.speed,
        "paused": status.paused,
        "hindrance": status.hindrance,
        "fixed": status.follows_wall_clock,
    }


def _values(document: Json, keys: Mapping[str, Key]) -> Json:
    document.pop("request", None)
    return values_of(document, keys)


def _number(value: object) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise InvalidInput("must be a number, such as 10")
    return float(value)
