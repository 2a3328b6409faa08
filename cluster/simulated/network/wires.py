"""Directed links between nodes: latency, bandwidth, loss and partitions."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from operator import length_hint

import numpy as np

from cluster.runtime.hooks import Event
from cluster.runtime.network import Plane
from cluster.simulated.network.bandwidth import Flow, StreamShare
from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.time.party import NO_PARTY
from fusion.base import seeds
from fusion.base.packet_loss import ROUND_TRIP_S, draw_loss_delay_s

#: Bytes of a call on the wire besides its message: headers, frames, trailers.
FRAMING_BYTES = 200

#: Latencies of one link that are drawn at once: single draws would cost more than all the rest.
DRAWN_AT_ONCE = 64


@dataclass(frozen=True, slots=True)
class Quality:
    """One direction of a link. Latency is ``latency_s`` plus an exponential with mean ``jitter_s``.

    ``loss`` delays messages, as ``fusion.base.packet_loss`` describes.
    ``duplication`` is the share of calls whose request arrives twice.
    """

    latency_s: float = 0.4 * ROUND_TRIP_S
    jitter_s: float = 0.1 * ROUND_TRIP_S
    bandwidth_bps: float = math.inf
    loss: float = 0.0
    duplication: float = 0.0
    drops_large: bool = False


class Lane:
    """Order of one stream on the wire: later messages never arrive earlier."""

    # Class attributes as initial values: two lanes are made for every call.
    last_arrival_s = 0.0
    flow: Flow | None = None
    #: Time that TCP needs to repeat the lost packets of the next message.
    loss_delay_s = 0.0
    #: Whether TCP has given up, so that no further message arrives.
    is_lost = False
    #: Whether its messages need full frames, see ``cluster.rpc.large_messages``.
    is_large = False


#: Sender, receiver (logical names, each with links of its own) and plane.
LinkKey = tuple[str, str, Plane]


@dataclass(slots=True)
class Wire:
    """One direction between two names on one plane.

    While it is ``clear``, everything sent over it arrives once, after its latency only.
    ``delays`` are the random parts of its next latencies, in multiples of their mean.
    """

    key: LinkKey
    quality: Quality
    clear: bool = False
    delays: Iterator[float] = field(default_factory=lambda: iter(()))
    drawn: int = 0  # delays so far, with those that are still to be used
    delay_source: np.random.Generator | None = None
    chance_source: np.random.Generator | None = None
    cuts: int = 0
    held: deque[tuple[Lane, int, Callable[[], None]]] = field(default_factory=deque)
    share: StreamShare | None = None


class Wires:
    """All directed links; a link exists from its first use.

    Chances and delays of each link are a stream of its own, so that a message on one link does not
    change when those on the others arrive.
    """

    def __init__(self, loop: VirtualLoop, seed: int, quality: Quality) -> None:
        self._loop = loop
        self._seed = seed
        self._quality = quality
        self._links: dict[LinkKey, Wire] = {}
        self.cuts = 0
        #: While this is set, messages have no latency: for calls that are answered in a pause.
        self.are_instant = False
        #: Called whenever a link was cut or restored.
        self.changed = Event[[]]()
        #: Called whenever a link got another quality.
        self.shaped = Event[[]]()

    # --- faults

    def cut(self, source: str, target: str, plane: Plane) -> None:
        """Stop all traffic from ``source`` to ``target``; TCP holds messages under way.

        Cuts of one link add up: each needs its own ``mend``.
        """
        link = self.link((source, target, plane))
        link.cuts += 1
        self.cuts += 1
        if link.cuts == 1:
            link.clear = False
            if link.share is not None:
                link.share.pause()
            self.changed()

    def mend(self, source: str, target: str, plane: Plane) -> None:
        """Undo one ``cut``; after the last one, held messages arrive in their order."""
        link = self.link((source, target, plane))
        if not link.cuts:
            raise ValueError(f"the {plane} link from {source} to {target} is not cut")
        link.cuts -= 1
        self.cuts -= 1
        if link.cuts == 0:
            if link.share is not None:
                link.share.resume()
            link.clear = _is_clear(link)
            self._release(link)

    def _release(self, link: Wire) -> None:
        held, link.held = link.held, deque()
        for lane, size_bytes, arrive in held:
            self.send_over(link, lane, size_bytes, arrive)
        self.changed()

    def is_cut(self, source: str, target: str, plane: Plane) -> bool:
        link = self._links.get((source, target, plane))
        return link is not None and link.cuts > 0

    def shape(self, source: str, target: str, plane: Plane, quality: Quality | None) -> None:
        """Set the quality of one link, or (None) reset it to the common one."""
        link = self.link((source, target, plane))
        before, link.quality = link.quality, quality or self._quality
        link.clear = _is_clear(link)
        if link.share is not None:
            link.share.change(link.quality.bandwidth_bps)
        if link.quality.drops_large != before.drops_large:
            self._release(link)
        self.shaped()

    def faulty(self, plane: Plane) -> list[Wire]:
        """Return the links of a plane that are cut, or differ from the ``usual`` quality."""
        links = (link for link in self._links.values() if link.key[2] is plane)
        return [link for link in links if link.cuts or link.quality != self._quality]

    @property
    def usual(self) -> Quality:
        return self._quality

    def quality(self, source: str, target: str, plane: Plane) -> Quality:
        return self.link((source, target, plane)).quality

    # --- carrying

    def reseed(self, seed: int) -> None:
        """Use ``seed`` for all chances and delays from now on."""
        self._seed = seed
        for link in self._links.values():
            link.delays, link.delay_source, link.chance_source = iter(()), None, None

    def chance(self, link: Wire, probability: float) -> bool:
        """Draw whether an event of this ``probability`` happens to a message on ``link``."""
        if probability <= 0:
            return False
        if link.chance_source is None:
            link.chance_source = self._source("chances", link)
        return float(link.chance_source.random()) < probability

    def draw_loss_delay_s(self, link: Wire) -> float:
        """Draw by how much the loss of ``link`` delays a message; ``NEVER_S`` if it is dropped."""
        return draw_loss_delay_s(link.quality.loss, lambda loss: self.chance(link, loss))

    def send_over(
        self, link: Wire, lane: Lane, size_bytes: int, arrive: Callable[[], None]
    ) -> None:
        """Call ``arrive`` when ``size_bytes`` have passed over the link, in the lane's order."""
        if link.cuts or (lane.is_large and link.quality.drops_large):
            link.held.append((lane, size_bytes, arrive))
        else:
            self._carry(link, lane, size_bytes, arrive)

    def _carry(self, link: Wire, lane: Lane, size_bytes: int, arrive: Callable[[], None]) -> None:
        share = link.share
        if share is None:
            if math.isinf(link.quality.bandwidth_bps):
                self.travel(link, lane, arrive)
                return
            share = link.share = StreamShare(self._loop, link.quality.bandwidth_bps)
        if lane.flow is None:
            lane.flow = Flow()
        size_bits = 8.0 * (size_bytes + FRAMING_BYTES)
        share.send(lane.flow, size_bits, lambda: self.travel(link, lane, arrive))

    def travel(self, link: Wire, lane: Lane, arrive: Callable[[], None]) -> None:
        """Call ``arrive`` when the latency of the link has passed."""
        quality = link.quality
        delay = next(link.delays, None)
        if delay is None:
            self._draw_delays(link)
            delay = next(link.delays)
        arrival_s = self._loop.now_s + quality.latency_s + quality.jitter_s * delay
        if lane.loss_delay_s:
            arrival_s += lane.loss_delay_s
            lane.loss_delay_s = 0.0
        if self.are_instant:
            arrival_s = self._loop.now_s
        if arrival_s < lane.last_arrival_s:  # noqa: PLR1730 - max() would cost most of all here
            arrival_s = lane.last_arrival_s
        lane.last_arrival_s = arrival_s
        self._loop.schedule(arrival_s, (arrive, (), NO_PARTY))  # even if the sender dies

    def link(self, key: LinkKey) -> Wire:
        """Return the link of ``key``: always the same object."""
        link = self._links.get(key)
        if link is None:
            link = self._links[key] = Wire(key, self._quality)
            link.clear = _is_clear(link)
        return link

    def messages(self) -> list[int]:
        """Return the number of messages that each link has carried, in the order of first use."""
        return [link.drawn - length_hint(link.delays) for link in self._links.values()]

    def skip_delays(self, messages: Sequence[int]) -> None:
        """Use up the delays of a number of ``messages`` on each link, which are not sent."""
        for link, count in zip(self._links.values(), messages, strict=False):
            blocks, rest = divmod(count - length_hint(link.delays), DRAWN_AT_ONCE)
            if blocks >= 0:
                self._draw_delays(link, unused=blocks * DRAWN_AT_ONCE)
            deque(islice(link.delays, count if blocks < 0 else rest), maxlen=0)

    def _draw_delays(self, link: Wire, unused: int = 0) -> None:
        if link.delay_source is None:
            link.delay_source = self._source("delays", link)
        delays = link.delay_source.standard_exponential(unused + DRAWN_AT_ONCE)
        link.delays = iter(delays[unused:].tolist())
        link.drawn += len(delays)

    def _source(self, purpose: str, link: Wire) -> np.random.Generator:
        return seeds.generator(self._seed, "network", purpose, *link.key)


def _is_clear(link: Wire) -> bool:
    quality = link.quality
    faulty = link.cuts or quality.loss or quality.duplication or quality.drops_large
    return not faulty and link.share is None and quality.bandwidth_bps == math.inf
