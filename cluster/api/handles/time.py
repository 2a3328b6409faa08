"""The library's ``Datacenter.time``: reads, pauses, speeds up and advances emulated time.

In *quiet time* only routine messages such as heartbeats are sent, so a simulation can skip it.

The attributes below are annotations without values. Their base class ``Fields`` looks each one up
on access in ``_row()``, the dictionary that the matching command prints with ``--json``.
"""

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
from fusion.errors import InvalidInput

if TYPE_CHECKING:
    from cluster.api.served.pacer import Pacer
    from cluster.live.time_control import TimeControl

__all__ = ["Obstacle", "SkippedTime", "Time"]


class Obstacle(Record):
    """Something that kept a simulation from skipping time, such as a migration."""

    why: str
    #: Emulated time that wasn't skipped because of it.
    lasted_s: float


class SkippedTime(Record):
    """The quiet time, with only routine messages, that was skipped while time advanced."""

    skipped_s: float
    #: The remaining time by cause, longest first; empty in an exact run.
    not_skipped: Records[Obstacle]
    #: The part of ``skipped_s`` in which changing loads were only sampled.
    sampled_s: float


def pass_time(
    driver: Driver,
    duration: Duration,
    run_without_skipping: Callable[[float], None],
    *,
    exact: bool | None,
    skip_quiet: bool | None,
) -> SkippedTime:
    """Check the caller's arguments, let ``duration`` pass, and return what was skipped."""
    duration_s = values.duration(duration, "duration")
    is_exact = driver.is_exact if exact is None else values.switch(exact, "exact")
    if skip_quiet is None:
        skip_quiet = driver.can_skip and not is_exact
    elif values.switch(skip_quiet, "skip_quiet") == exact:
        raise InvalidInput("exact and skip_quiet contradict each other; pass only one of them")
    if skip_quiet:
        return SkippedTime(skipped_row(driver.run_skipping(duration_s)))
    run_without_skipping(duration_s)
    return SkippedTime({"skipped_s": 0.0, "not_skipped": [], "sampled_s": 0.0})


class TimeFields(Fields):
    """Attributes of ``Time`` and of its summary in the status."""

    #: Emulated seconds since the launch.
    now_s: float
    #: Target speed, in emulated seconds per second.
    speed: float
    #: Speed reached in the last ten seconds.
    reached_speed: float
    paused: bool
    #: Whether the machine is too slow for the speed.
    behind: bool
    #: The slowest process, if time is waiting for it.
    waits_for: str | None
    #: Whether time has stopped because the disk is full.
    waits_for_disk: bool
    #: Whether it runs on several machines, where time can't be controlled.
    follows_wall_clock: bool
    #: Wall time spent paused since the launch.
    paused_s: float
    #: Wall time spent waiting for disk space.
    disk_s: float
    #: Wall time spent waiting for processes to start.
    starting_s: float
    #: Wall time spent waiting for slow processes to catch up.
    behind_s: float
    #: Wall time lost while the launcher, which lets time pass, was itself stalled.
    stalled_s: float


class Time(Driven, TimeFields):
    """Emulated time of a datacenter.

    In a live datacenter it advances by itself. In a simulation it does so only once the simulation
    serves other programs, such as REST or gRPC clients, or runs real ones. ``Datacenter.run``,
    ``Datacenter.wait_until`` and operations such as ``Vm.migrate`` advance a simulation's time
    anyway, even while it is paused.
    """

    datacenter: str

    def pause(self) -> None:
        """Pause time. Queries still work."""
        self._change(lambda pacer: pacer.pause(), lambda remote: remote.pause())

    def resume(self) -> None:
        """Resume time after a pause."""
        self._change(lambda pacer: pacer.resume(), lambda remote: remote.resume())

    def set_speed(self, speed: float) -> None:
        """Set the emulated seconds per second, from 0.01 to 1000."""
        wanted = values.positive(speed, "speed")
        check_new_speed(wanted)
        self._change(lambda pacer: pacer.set_speed(wanted), lambda remote: remote.set_speed(wanted))

    def advance(
        self, duration: Duration, *, exact: bool | None = None, skip_quiet: bool | None = None
    ) -> SkippedTime:
        """Advance time by ``duration`` as fast as possible, even while paused. Simulations only.

        It skips quiet time as ``Datacenter.run`` does.
        """
        return pass_time(self._driver, duration, self._advance, exact=exact, skip_quiet=skip_quiet)

    def _advance(self, duration_s: float) -> None:
        self._change(
            lambda pacer: list(pacer.advance(duration_s)), lambda remote: remote.advance(duration_s)
        )

    def _change(
        self,
        in_this_process: Callable[[Pacer], object],
        remotely: Callable[[TimeControl], Coroutine[Any, Any, TimeStatus]],
    ) -> None:
        """Make a change through the pacer of a simulation in this process, or else remotely."""
        if (remote := self._driver.remote) is not None:
            control = remote.time_control()
            self._driver.do(lambda _: remotely(control))
        else:
            in_this_process(embedded_of(self._driver).pacer)

    def _row(self) -> Row:
        remote = self._driver.remote
        status = (remote.time_control() if remote else embedded_of(self._driver).pacer).status()
        return {"datacenter": self._driver.name, **time_row(status)}

    def _field(self, name: str, row: Row | None = None) -> object:
        value = super()._field(name, row)
        # If ``wait_until`` times out, its message lists the values that the condition has read.
        self._driver.note_read(f"time.{name}", value)
        return value

    def __repr__(self) -> str:
        return f"<Time of {self._driver.name}>"


class WithTime(Driven):
    """Base class that gives ``Datacenter`` its attribute ``time``."""

    @property
    def time(self) -> Time:
        """Its emulated time, with pause and speed controls."""
        return Time(self._driver)


#: The library's counterpart of each ``fusion`` command, for the table in the library reference.
COMMANDS = {
    "time": "Datacenter.time",
    "time advance": "Time.advance",
    "time pause": "Time.pause",
    "time resume": "Time.resume",
    "time speed": "Time.set_speed",
}
