"""Faults that are injected by hand."""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import timedelta
from glob import escape
from types import TracebackType
from typing import Self, TypedDict, Unpack

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.errors import SimulationFailed, Unreachable
from cluster.api.handles.forecasts import Forecast
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.names import check_own
from cluster.api.operations import faults
from cluster.api.operations.rows import Row
from cluster.api.values import Duration
from cluster.api.worlds.driver import Driver
from fusion.chaos.faults import schedule
from fusion.chaos.faults.given import kind_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.errors import FusionError, InvalidInput

__all__ = ["Fault", "FaultKind", "FaultOptions", "Faults", "Targets"]

#: A name, a pattern such as ``web-*``, a handle, or several of these. ``None`` (the ``host`` of a
#: stopped VM) is refused.
Targets = str | Handle | Iterable[str | Handle | None] | None


class FaultOptions(TypedDict, total=False):
    """Fault parameters, named after the options of ``fusion chaos inject``."""

    #: Link faults: the other ends of the links; by default all other components.
    peers: Targets
    #: Link faults: management, storage, migration or service; by default all.
    planes: str | Iterable[str]
    #: Link faults: both, out (from the targets to the peers) or in.
    direction: str
    #: ``slow_link``: delay of each message.
    latency: Duration
    #: ``slow_link``: mean additional delay.
    jitter: Duration
    #: ``lossy_link``: share of packets that are lost, such as 0.05 or ``"5%"``.
    loss: float | str
    #: ``lossy_link``: share of calls that are sent twice.
    duplication: float | str
    #: Added load, lost capacity, or a datastore's fill level.
    percent: float | str
    #: ``bandwidth``: remaining bits per second, or a string such as ``"10Mbit/s"``.
    bandwidth: float | str
    #: Flapping: how long links stay down.
    down: Duration
    #: Flapping: how long links stay up.
    up: Duration
    #: ``guest_memory_hog``: bytes written per second; ``guest_network_hog``: bits sent per second.
    rate: float | str
    #: ``clock_offset``: how far the clock is ahead, or behind if negative.
    offset: Duration
    #: ``late_ports``: time until ports work; ``switch_down``: how long before its end links are up.
    delay: Duration
    #: ``wrong_vlan``: VLAN of the ports.
    vlan: int


class Fault(Handle):
    """An injected fault. A ``with`` block heals it on exit, even after an exception.

    You can still read it after it is healed.
    """

    _identity = "id"

    id: str
    kind: FaultKind
    targets: list[str]
    #: Whether it currently has a measurable effect.
    acting: bool
    #: Its effect, or why it has none; once healed, the last value read.
    detail: str
    #: PID of the process that will heal a timed live fault, if it runs on this machine.
    owner_pid: int | None

    def __init__(self, driver: Driver, row: Row) -> None:
        super().__init__(driver, row)
        self._last = row

    async def _read(self, connection: Connection) -> Row:
        found = iter(await faults.active_faults(connection, self._key))
        self._last = next(found, {**self._last, "acting": False, "owner_pid": None})
        return self._last

    @property
    def healed(self) -> bool:
        """Whether it is healed. An instantaneous fault, such as ``reboot``, heals immediately."""
        healed = not self._driver.read(
            lambda it: it.faults.under_way(examined=False, only=self._key)
        )
        self._driver.note_read(f"{self._name}.healed", healed)
        return healed

    def heal(self) -> None:
        """Heal the fault if it is still active, and restart the hosts and roles that it stopped."""
        if not self.healed:
            self._driver.do(lambda it: it.faults.end(self._key))

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if self._driver.closed:
            return
        try:
            self.heal()
        except FusionError as failure:
            if error is None:
                raise
            if not isinstance(error, SimulationFailed):  # the first error is the one to report
                error.add_note(f"{self._name} was not healed: {failure}")


class Faults(Collection[Fault]):
    """A datacenter's active faults, by ID, regardless of who injected them."""

    _handle, _noun = Fault, "active fault"

    async def _read(self, connection: Connection) -> list[Row]:
        return await faults.active_faults(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await faults.active_faults(connection, name)

    def heal(self) -> None:
        """Heal all faults, including those of ``Host.crash``.

        If one can't be healed, the rest are still healed before the error is raised.
        """
        healed = self._driver.do(faults.heal)
        if healed.warning:
            warnings.warn(healed.warning, RuntimeWarning, stacklevel=2)
        if healed.failures:
            raise FusionError("; ".join(healed.failures))


class WithFaults(Driven):
    """Part of ``Datacenter`` and ``Site``."""

    @property
    def faults(self) -> Faults:
        """Its active faults."""
        return Faults(self._driver)

    def fault(
        self,
        kind: FaultKind | str,
        *targets: Targets,
        duration: Duration | None = None,
        **options: Unpack[FaultOptions],
    ) -> Fault:
        """Inject a fault, and return once it takes effect. Works even if the VRM is down.

        The fault lasts until its ``with`` block ends, you heal it, or its ``duration`` expires. VRM
        and gateway faults don't need ``targets``. In a live datacenter, this process times the
        duration, so closing the datacenter heals a timed fault early. A ``RuntimeWarning`` lists
        anything that the fault didn't reach.
        """
        wanted = _wanted(self._driver, kind, targets, duration, options)
        started = self._driver.do(lambda it: faults.inject(it, wanted))
        if warning := faults.shortfall(started):
            warnings.warn(warning, RuntimeWarning, stacklevel=2)
        return Fault(self._driver, faults.status_row(started))


class WithForecasts(Driven):
    """Part of ``Datacenter``."""

    def forecast(
        self,
        kind: FaultKind | str,
        *targets: Targets,
        duration: Duration | None = None,
        **options: Unpack[FaultOptions],
    ) -> Forecast:
        """Return what ``fault`` would do to VMs and services right now, without injecting it.

        The simulation runs in a separate process and takes a few seconds.
        """
        from cluster.api.worlds.forecasting import forecast  # seldom needed

        wanted = _wanted(self._driver, kind, targets, duration, options)
        return Forecast(forecast(self._driver, wanted))


def _wanted(
    driver: Driver,
    kind: object,
    targets: object,
    duration: Duration | None,
    options: Mapping[str, object],
) -> schedule.Fault:
    """Return the fault of a caller's arguments. Raises ``InvalidInput``."""
    driver.check_open()
    found = kind_of(kind, "kind")
    lasts_s = 0.0 if duration is None else values.duration(duration, "duration")
    if duration is not None and not found.spec.takes_duration:
        raise InvalidInput(f"duration: {found} has no duration; remove it")
    if duration is not None and not lasts_s:
        raise InvalidInput("duration: must be above 0, or omitted")
    given = {
        key: value.total_seconds() if isinstance(value, timedelta) else value
        for key, value in options.items()
    }
    for key in ("peers", "planes"):
        if given.get(key) is not None:
            given[key] = tuple(_patterns(driver, given[key], key))
            if not given[key]:
                raise InvalidInput(f"{key}: specify at least one, or omit it for all")
    return faults.wanted_fault(found, _patterns(driver, targets, "targets"), lasts_s, given)


def _patterns(driver: Driver, given: object, place: str) -> list[str]:
    """Return a pattern for each name and handle in ``given``."""
    if isinstance(given, Handle):
        check_own(driver, given, place)
        if given._key != given.name:  # after its deletion, another one may have its name
            with suppress(Unreachable):
                return [escape(given._row().get("name") or given.name)]
        return [escape(given.name)]
    if isinstance(given, Iterable) and not isinstance(given, str | bytes):
        return [pattern for each in given for pattern in _patterns(driver, each, place)]
    return [values.name(given, place)]


COMMANDS = {
    "chaos inject": "Datacenter.fault",
    "chaos heal": "Fault.heal",
    "chaos status": "Datacenter.faults",
    "host crash": "Host.crash",
}
