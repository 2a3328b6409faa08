"""Forecast of a migration: the same rounds on the same memory model, in virtual time."""

from __future__ import annotations

import math
from collections.abc import Generator
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import NamedTuple

from fusion.hosts.memory.ram import GuestRam, PageBatch
from fusion.migration.page_cost import cost_of
from fusion.migration.precopy import GiveUp, Precopy, PrecopyStep, RoundFacts, SendRound
from fusion.migration.wire import DEVICE_STATE_BYTES, Cost, Path
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.migration import HANDOVER_S, Compression, MigrationSettings
from fusion.spec import VmSpec

#: Number of pieces in which a round is forecast if pages may be skipped when their turn comes.
PIECES = 64


@dataclass(frozen=True, slots=True)
class PrecopyForecast:
    """Expected course of a migration.

    ``duration_s`` ends when the guest runs again; ``rounds`` include the last. The migration
    ``converges`` if the last round meets the downtime target; the target does not include the
    hand-over. To get there, the guest is slowed down by at most ``throttle_share``.
    """

    duration_s: float
    rounds: int = 0
    raw_bytes: int = 0
    wire_bytes: int = 0
    downtime_s: float = 0.0
    converges: bool = False
    throttle_share: float = 0.0

    @property
    def gives_up(self) -> bool:
        """Whether the VM stays on its host, and so never pauses."""
        return not self.downtime_s


@dataclass(frozen=True, slots=True)
class Sent:
    """Part of a round that is already sent."""

    duration_s: float = 0.0
    cost: Cost = field(default_factory=Cost)


class Guest(NamedTuple):
    """Guest that writes at ``pace`` (0 to 1) times the full rates of its ``memory``. A fault writes
    ``hog_bytes_s`` to all of its used memory. ``disk_bytes`` of local volumes go with it.
    """

    memory: GuestMemory
    memory_bytes: int
    pace: float
    hog_bytes_s: float = 0.0
    disk_bytes: int = 0
    #: Times of the shutdown and the boot of a container, whose memory doesn't move.
    restart_s: tuple[float, float] | None = None

    @staticmethod
    def of(vm: VmSpec, pace: float, hog_bytes_s: float = 0.0, disk_bytes: int = 0) -> Guest:
        restart_s = (vm.shutdown_s, vm.limited_boot_s) if vm.container else None
        return Guest(vm.memory, vm.memory_bytes, pace, hog_bytes_s, disk_bytes, restart_s)


class Piece(NamedTuple):
    """Pages to send at no more than ``rate_bytes_s``, or else a time to wait."""

    cost: Cost = Cost()
    rate_bytes_s: float = math.inf
    wait_s: float = 0.0

    def seconds(self, path: Path) -> float:
        return self.wait_s or path.seconds(self.cost, self.rate_bytes_s)


#: A migration yields its pieces. For each it receives the time that it took, and the path it had.
type Course = Generator[Piece, tuple[float, Path], PrecopyForecast]


def course_of(guest: Guest, settings: MigrationSettings) -> Course:
    """Yield the pieces of a whole migration."""
    if before_s := settings.overhead_s if guest.restart_s is None else guest.restart_s[0]:
        yield Piece(wait_s=before_s)
    disks_s = 0.0
    if guest.disk_bytes:
        disks_s, _ = yield Piece(Cost(wire_bytes=guest.disk_bytes))
    if guest.restart_s is not None:
        yield Piece(wait_s=HANDOVER_S)
        moved_s = before_s + disks_s + HANDOVER_S
        return PrecopyForecast(moved_s, downtime_s=moved_s + guest.restart_s[1], converges=True)
    ram, precopy = GuestRam(guest.memory, guest.memory_bytes), Precopy(settings, guest.memory_bytes)
    rounds = _Rounds(ram, precopy, settings, guest.pace, guest.hog_bytes_s)
    found = yield from rounds.course(precopy.first_step(), ram.take_all(), Sent())
    return replace(found, duration_s=before_s + disks_s + found.duration_s)


def path_of(settings: MigrationSettings, link_bytes_s: float, cores: float = math.inf) -> Path:
    """Return the path of a migration that has this much of its link, and of processors."""
    threads = min(settings.compression_threads, cores)
    return Path(min(link_bytes_s, settings.stream_bytes_s), threads)


@lru_cache(maxsize=1024)
def once_cost(memory: GuestMemory, memory_bytes: int, compression: Compression) -> Cost:
    """Return the cost of sending every page of a guest once."""
    return cost_of(GuestRam(memory, memory_bytes).take_all(), compression)


def rest(
    ram: GuestRam,
    precopy: Precopy,
    settings: MigrationSettings,
    path: Path,
    pace: float,
    *,
    hog_bytes_s: float = 0.0,
    step: PrecopyStep,
    due: PageBatch,
    sent: Sent,
) -> PrecopyForecast:
    """Return the expected rest of a migration during the round of ``step``.

    ``sent`` is the part of the round that is already sent, ``due`` the part that is not. ``ram``
    and ``precopy`` are not changed; the round under way counts as one.
    """
    rounds = _Rounds(ram.copy(), precopy.copy(), settings, pace, hog_bytes_s)
    return _followed(rounds.course(step, due, sent), path)


def round_facts(sent: Sent, left: Cost, path: Path) -> RoundFacts:
    """Return the result of a round after which pages of the cost ``left`` are dirty."""
    raw_bytes, zero_bytes = sent.cost.raw_bytes, sent.cost.zero_bytes
    return RoundFacts(sent.duration_s, raw_bytes, left.raw_bytes, path.seconds(left), zero_bytes)


def _followed(course: Course, path: Path) -> PrecopyForecast:
    """Return the result of ``course`` on a path that does not change."""
    try:
        piece = next(course)
        while True:
            piece = course.send((piece.seconds(path), path))
    except StopIteration as end:
        found: PrecopyForecast = end.value
        return found


@dataclass(frozen=True, slots=True)
class _Rounds:
    """Rounds of a migration in virtual time."""

    ram: GuestRam
    precopy: Precopy
    settings: MigrationSettings
    pace: float
    hog_bytes_s: float

    def course(self, step: PrecopyStep, due: PageBatch, before: Sent) -> Course:
        rounds, duration_s, total, throttle_share = 0, 0.0, Cost(), 0.0
        downtime_s, converges = 0.0, False
        while isinstance(step, SendRound):
            sent, path = yield from self._send(due, step)
            rounds, throttle_share = rounds + 1, step.throttle_share
            duration_s += sent.duration_s
            total += sent.cost
            whole = Sent(before.duration_s + sent.duration_s, before.cost + sent.cost)
            due, before = self.ram.take(), Sent()
            facts = round_facts(whole, self._cost(due), path)
            step = self.precopy.next_step(facts)
            converges = facts.left_s <= self.settings.downtime_s
        if not isinstance(step, GiveUp):
            last, devices = self._cost(due), Cost(wire_bytes=DEVICE_STATE_BYTES)
            last_s, _ = yield Piece(last)
            devices_s, _ = yield Piece(devices)
            yield Piece(wait_s=HANDOVER_S)
            rounds, total = rounds + 1, total + last + devices
            downtime_s = last_s + devices_s + HANDOVER_S
            converges |= last_s <= self.settings.downtime_s
        return PrecopyForecast(
            duration_s=duration_s + downtime_s,
            rounds=rounds,
            raw_bytes=total.raw_bytes,
            wire_bytes=total.wire_bytes,
            downtime_s=downtime_s,
            converges=converges,
            throttle_share=throttle_share,
        )

    def _send(
        self, due: PageBatch, step: SendRound
    ) -> Generator[Piece, tuple[float, Path], tuple[Sent, Path]]:
        """Send ``due`` while the guest writes; return what was sent, and the last path."""
        unthrottled, skip_hot = 1.0 - step.throttle_share, self.settings.skip_hot
        is_split = skip_hot and due.total_pages > 0
        round_s, total = 0.0, Cost()
        for part in due.split(-(-due.total_pages // PIECES)) if is_split else [due]:
            cost = self._cost(self.ram.without_hot(part) if skip_hot else part)
            part_s, path = yield Piece(cost, step.rate_bytes_s)
            self.ram.write(part_s, self.pace * unthrottled, self.hog_bytes_s * unthrottled)
            round_s += part_s
            total += cost
        return Sent(round_s, total), path

    def _cost(self, taken: PageBatch) -> Cost:
        return cost_of(taken, self.settings.compression)
