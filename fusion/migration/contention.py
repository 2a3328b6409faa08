"""Forecast of migrations that share the slots, links and processors of their hosts."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from fusion.migration.bottlenecks import Bottleneck
from fusion.migration.endpoints import Endpoint
from fusion.migration.forecast import (
    Course,
    Guest,
    Piece,
    PrecopyForecast,
    course_of,
    once_cost,
    path_of,
)
from fusion.migration.wire import Cost, Path
from fusion.networks.shaping.max_min import share_links
from fusion.settings.migration import MigrationSettings

#: Pieces that end within this time end together.
_ROUNDING_S = 1e-9


class Transfer(NamedTuple):
    """Migration of a guest. If it has begun to copy, ``left_bytes`` are still to be sent.

    The first copy of a standby is a transfer without a slot.
    """

    guest: Guest
    settings: MigrationSettings
    source: Endpoint
    destination: Endpoint
    left_bytes: int | None = None
    needs_slot: bool = True

    @property
    def once(self) -> Cost:
        return once_cost(self.guest.memory, self.guest.memory_bytes, self.settings.compression)


class Ending(NamedTuple):
    """End of the transfer at ``place``, ``after_s`` from now."""

    place: int
    after_s: float
    forecast: PrecopyForecast
    bottleneck: Bottleneck


def endings(transfers: Sequence[Transfer], under_way: int = 0) -> Iterator[Ending]:
    """Yield the ends of ``transfers`` of one cluster, the earliest first.

    The first ones are ``under_way``. The others start in their order, as soon as they have slots.
    """
    waiting, running, now_s = dict(enumerate(transfers)), dict[int, _Running](), 0.0
    while waiting or running:
        for place, transfer in list(waiting.items()):
            if place < under_way or _has_slots(transfer, [it.transfer for it in running.values()]):
                running[place] = _Running(waiting.pop(place))
        for each in running.values():
            each.bottleneck = each.bottleneck or _bottleneck(each.transfer, [*running.values()])
        now_s += _run_until_one_ends([*running.values()])
        for place, each in list(running.items()):
            if each.result and each.bottleneck:
                del running[place]
                yield Ending(place, now_s, each.result, each.bottleneck)


def duration_s(
    guest: Guest,
    settings: MigrationSettings,
    source: Endpoint,
    destination: Endpoint,
    users: tuple[int, int] = (1, 1),
) -> float:
    """Return the duration of a migration whose two hosts have so many ``users`` throughout."""
    ends = source.part("source", users[0]), destination.part("destination", users[1])
    return _alone_s(Transfer(guest, settings, *ends))


@lru_cache(maxsize=1 << 16)
def _alone_s(transfer: Transfer) -> float:
    return next(endings([transfer])).after_s


class _Running:
    """A transfer under way. It advances piece by piece, such as by rounds of pre-copy."""

    def __init__(self, transfer: Transfer) -> None:
        self.transfer = transfer
        link_bytes_s = min(transfer.source.bytes_s, transfer.destination.bytes_s)
        #: Its path if nothing else runs.
        self.path = path_of(transfer.settings, link_bytes_s, transfer.source.cores)
        self.bottleneck: Bottleneck | None = None
        #: None until the transfer has ended.
        self.result: PrecopyForecast | None = None
        #: Generator that yields each piece, and is sent the duration and the path that it had.
        self._course = _course(transfer)
        self._begin(next(self._course))

    def left_s(self, path: Path) -> float:
        return self._left_share * self.piece.seconds(path)

    def advance(self, lasting_s: float, path: Path) -> None:
        """Use ``path`` for a time, at most until the end of the piece."""
        left_s = self.left_s(path)
        if lasting_s:
            self._lasted_s += lasting_s
            self._offered_bytes += lasting_s * path.rate_bytes_s
        if left_s > lasting_s + _ROUNDING_S:
            self._left_share *= 1.0 - lasting_s / left_s
            return
        if self._lasted_s:  # a source judges the rest by the mean rate of the round
            path = Path(self._offered_bytes / self._lasted_s, path.threads)
        try:
            self._begin(self._course.send((self._lasted_s, path)))
        except StopIteration as end:
            self.result = end.value

    def _begin(self, piece: Piece) -> None:
        self.piece = piece
        self._left_share = 1.0  # of this piece
        self._lasted_s = 0.0  # since this piece began
        self._offered_bytes = 0.0  # that its path could have carried in that time


def _course(transfer: Transfer) -> Course:
    if transfer.left_bytes is None:
        return (yield from course_of(transfer.guest, transfer.settings))
    lasted_s, _ = yield Piece(transfer.once.times(transfer.left_bytes / transfer.once.wire_bytes))
    return PrecopyForecast(lasted_s)


def _has_slots(transfer: Transfer, running: Sequence[Transfer]) -> bool:
    if not transfer.needs_slot:
        return True
    settings, running = transfer.settings, [each for each in running if each.needs_slot]
    return len(running) < (settings.per_cluster or math.inf) and all(
        sum(end in (it.source, it.destination) for it in running) < settings.per_host
        for end in (transfer.source, transfer.destination)
    )


def _run_until_one_ends(running: Sequence[_Running]) -> float:
    """Advance all transfers until one of them ends, and return the time that has passed."""
    lasted_s = 0.0
    while not any(each.result for each in running):
        paths = {each: each.path for each in running}
        paths |= _shared_paths([each for each in running if each.piece.cost.wire_bytes])
        step_s = min(each.left_s(path) for each, path in paths.items())
        for each, path in paths.items():
            each.advance(step_s, path)
        lasted_s += step_s
    return lasted_s


def _shared_paths(sending: Sequence[_Running]) -> dict[_Running, Path]:
    """Divide links and processors fairly among the transfers that are ``sending``."""
    ends = [(each.transfer.source, each.transfer.destination) for each in sending]
    hosts = list(dict.fromkeys(end for both in ends for end in both))
    if len(sending) < 2 and not any(host.byte_s for host in hosts):
        return {}
    # Each host has three resources: its link out, its link in, and its processors.
    capacity = np.array([(it.bytes_s, it.bytes_s, it.cores) for it in hosts]).ravel()
    routes, uses, most = [], [], []
    for each, (source, destination) in zip(sending, ends, strict=True):
        cost, here, there = each.piece.cost, 3 * hosts.index(source), 3 * hosts.index(destination)
        routes.append((here, there + 1, here + 2, there + 2))
        uses.append((1, 1, cost.packing_s / cost.wire_bytes + source.byte_s, destination.byte_s))
        alone_s = each.piece.seconds(each.path)
        most.append(cost.wire_bytes / alone_s if alone_s else math.inf)
    with np.errstate(invalid="ignore"):  # links without a limit
        offers = share_links(
            capacity,
            np.array(routes).T,
            weight=np.ones(len(sending)),
            most=np.array(most),
            use=np.array(uses).T,
        ).offer.tolist()
    return {
        each: Path(min(offer, each.path.rate_bytes_s), each.path.threads)
        for each, offer in zip(sending, offers, strict=True)
    }


def _bottleneck(transfer: Transfer, running: Sequence[_Running]) -> Bottleneck:
    """Return the slowest stage of the first round, with equal shares for all ``running``."""
    settings, source, destination = transfer.settings, transfer.source, transfer.destination
    leaving = sum(it.transfer.source == source for it in running)
    arriving = sum(it.transfer.destination == destination for it in running)
    cost, link_bytes_s = (
        transfer.once + Cost(wire_bytes=transfer.guest.disk_bytes),
        min(source.bytes_s / leaving, destination.bytes_s / arriving),
    )
    work_s = cost.packing_s + cost.wire_bytes * source.byte_s
    seconds = {
        Bottleneck.LINK: cost.wire_bytes / link_bytes_s,
        Bottleneck.STREAM: cost.wire_bytes / settings.stream_bytes_s,
        Bottleneck.RATE: 8 * transfer.once.wire_bytes / settings.rate.floor_bps
        if settings.rate
        else 0.0,
        Bottleneck.PROCESSORS: work_s * leaving / source.cores,
        Bottleneck.THREADS: cost.packing_s / settings.compression_threads,
        Bottleneck.ZERO_PAGES: cost.reading_s,
    }
    return max(seconds, key=seconds.__getitem__)
