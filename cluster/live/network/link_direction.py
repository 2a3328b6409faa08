"""Effects of faults on the messages of a link, for each direction."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from math import prod
from typing import TYPE_CHECKING

from cluster.roles.agent.migration.link import MigrationLink as Bandwidth
from cluster.runtime.clock import Clock
from fusion.base.packet_loss import draw_loss_delay_s
from fusion.chaos.faults.parameters import LinkImpairment

if TYPE_CHECKING:
    import numpy as np  # not loaded by the command line


class LinkDirection:
    """One direction of a link; all times are emulated."""

    def __init__(self, rng: np.random.Generator, clock: Clock) -> None:
        self._rng = rng
        self._clock = clock
        self._is_cut = self.drops_large = False
        self._changed = asyncio.Event()
        self._effects: tuple[LinkImpairment, ...] = ()
        self._bandwidth = Bandwidth(clock, math.inf)
        self._narrow = False
        self._messages = 0

    def set_faults(
        self,
        cut: bool,
        effects: Sequence[LinkImpairment],
        bandwidth_bps: float,
        drops_large: bool = False,
    ) -> None:
        """Set the faults of this direction. Delays of several ``effects`` add up."""
        self._effects = tuple(effects)
        narrow = not math.isinf(bandwidth_bps)
        if narrow or self._narrow:
            self._bandwidth.change(bandwidth_bps / 8.0)
        self._narrow = narrow
        self._is_cut, self.drops_large = cut, drops_large
        self._changed.set()
        self._changed.clear()

    @property
    def healthy(self) -> bool:
        return not (self._effects or self._narrow or self._is_cut or self.drops_large)

    @property
    def loss(self) -> float:
        return 1 - prod(1 - effect.loss for effect in self._effects)

    @property
    def mean_delay_s(self) -> float:
        return sum(effect.latency_s + effect.jitter_s for effect in self._effects)

    def draw_loss_delay_s(self) -> float:
        """Draw by how much all losses together delay a message; ``NEVER_S`` if it is dropped."""
        return draw_loss_delay_s(self.loss, self._draw)

    def draw_duplicate(self) -> bool:
        """Draw whether a call is sent twice."""
        return self._draw(1 - prod(1 - effect.duplication for effect in self._effects))

    async def wait_until_open(self, limit_s: float, *, lost: bool, is_large: bool = False) -> None:
        """Wait until this direction lets a message pass; a ``lost`` message waits in vain.

        Raises ``TimeoutError`` after ``limit_s``.
        """
        async with self._clock.timeout(limit_s):
            while lost or self._is_cut or (is_large and self.drops_large):
                await self._changed.wait()

    async def wait_for_mismatch(self) -> None:
        """Wait until this direction drops large packets."""
        while not self.drops_large:
            await self._changed.wait()

    async def transmit(self, size_bytes: int, loss_delay_s: float) -> None:
        """Wait for the time that a message of ``size_bytes`` needs."""
        if self._narrow:
            self._messages += 1
            await self._bandwidth.carry(str(self._messages), size_bytes)
        if self._effects or loss_delay_s:
            latency_s = sum(effect.latency_s for effect in self._effects)
            jitter_s = sum(effect.jitter_s for effect in self._effects)
            drawn = float(self._rng.standard_exponential())
            await self._clock.sleep(latency_s + jitter_s * drawn + loss_delay_s)

    def _draw(self, probability: float) -> bool:
        return probability > 0 and float(self._rng.random()) < probability


class PeerLink:
    """Both directions between a process and one of its peers, on one plane."""

    def __init__(self, rng: np.random.Generator, clock: Clock) -> None:
        self.out = LinkDirection(rng, clock)
        self.back = LinkDirection(rng, clock)

    @property
    def healthy(self) -> bool:
        return self.out.healthy and self.back.healthy
