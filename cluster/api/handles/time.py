"""Emulated time of a datacenter."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any

from cluster.api import values
from cluster.api.handles.handle import Driven
from cluster.api.handles.records import Fields, Record, Records
from cluster.api.handles.serving import embedded_of
from cluster.api.operations.rows import Row
from cluster.api.operations.time_status import skipped_row, time_row
from cluster.api.values import Duration
from cluster.api.worlds.driver import Driver
from fusion.base.time_status import TimeStatus, check_new_speed

if TYPE_CHECKING:
    from cluster.api.served.pacer import Pacer
    from cluster.live.time_control import TimeControl

__all__ = ["Obstacle", "SkippedTime", "Time"]


class Obstacle(Record):
    """A reason why time wasn't skipped."""

    why: str
    lasted_s: float


class SkippedTime(Record):
    """The quiet time that was skipped while time advanced."""

    skipped_s: float
    #: The remaining time by cause, longest first; empty without ``skip_quiet``.
    not_skipped: Records[Obstacle]


def pass_time(
    driver: Driver, duration: Duration, skip_quiet: bool, exact: Callable[[float], None]
) -> SkippedTime:
    """Let ``duration`` pass, by ``exact`` unless quiet time is to be skipped."""
    duration_s = values.duration(duration, "duration")
    if values.switch(skip_quiet, "skip_quiet"):
        return SkippedTime(skipped_row(driver.run_skipping(duration_s)))
    exact(duration_s)
    return SkippedTime({"skipped_s": 0.0, "not_skipped": []})


class TimeFields(Fields):
    """Attributes of ``Time`` and of its summary in the status."""

    #: Emulated seconds since the launch.
    now_s: float
    #: Target speed in emulated seconds per second, and the speed reached in the last ten seconds.
    speed: float
    reached_speed: float
    paused: bool
    #: Whether the machine is too slow for the speed.
    behind: bool
    #: The slowest process, if time is waiting for it.
    waits_for: str | None
    waits_for_disk: bool
    #: Whether it runs on several machines, where time can't be controlled.
    follows_wall_clock: bool
    #: Wall time spent paused or waiting since the launch, by cause.
    paused_s: float
    disk_s: float
    starting_s: float
    behind_s: float
    stalled_s: float


class Time(Driven, TimeFields):
    """Emulated time, which advances automatically (in a simulation, once a port is open).

    ``run``, ``wait_until`` and operations advance a simulation's time even while it is paused.
    """

    datacenter: str

    def pause(self) -> None:
        """Pause time. Queries still work."""
        self._change(lambda it: it.pause(), lambda it: it.pause())

    def resume(self) -> None:
        """Resume time after a pause."""
        self._change(lambda it: it.resume(), lambda it: it.resume())

    def set_speed(self, speed: float) -> None:
        """Set the emulated seconds per second, from 0.01 to 1000."""
        wanted = values.positive(speed, "speed")
        check_new_speed(wanted)
        self._change(lambda it: it.set_speed(wanted), lambda it: it.set_speed(wanted))

    def advance(self, duration: Duration, *, skip_quiet: bool = False) -> SkippedTime:
        """Advance time by ``duration`` as fast as possible, even while paused. Simulations only."""
        return pass_time(self._driver, duration, skip_quiet, self._advance)

    def _advance(self, duration_s: float) -> None:
        self._change(lambda it: list(it.advance(duration_s)), lambda it: it.advance(duration_s))

    def _change(
        self,
        here: Callable[[Pacer], object],
        elsewhere: Callable[[TimeControl], Coroutine[Any, Any, TimeStatus]],
    ) -> None:
        if (remote := self._driver.remote) is not None:
            control = remote.time_control()
            self._driver.do(lambda _: elsewhere(control))
        else:
            here(embedded_of(self._driver).pacer)

    def _row(self) -> Row:
        remote = self._driver.remote
        status = (remote.time_control() if remote else embedded_of(self._driver).pacer).status()
        return {"datacenter": self._driver.name, **time_row(status)}

    def _field(self, name: str) -> object:
        value = super()._field(name)
        self._driver.note_read(f"time.{name}", value)
        return value

    def __repr__(self) -> str:
        return f"<Time of {self._driver.name}>"


class WithTime(Driven):
    """Part of ``Datacenter``."""

    @property
    def time(self) -> Time:
        """Its emulated time, with pause and speed controls."""
        return Time(self._driver)


COMMANDS = {
    "time": "Datacenter.time",
    "time advance": "Time.advance",
    "time pause": "Time.pause",
    "time resume": "Time.resume",
    "time speed": "Time.set_speed",
}
