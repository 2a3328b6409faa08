"""Boots of arrays and power cuts of a simulated site, as its power control records them."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from cluster.runtime.clock import Clock
from cluster.runtime.power import PowerCut, SitePower
from cluster.runtime.quiet import SkipConditions
from fusion.spec import ArraySpec

_KEPT_CUTS = 16


@dataclass(slots=True)
class _Cut:
    began_s: float
    ended_s: float | None = None


class SimulatedPowerHistory:
    """Times the boots of ``arrays`` and of their nodes."""

    def __init__(self, arrays: tuple[ArraySpec, ...], clock: Clock) -> None:
        self._clock = clock
        self._arrays = {name: it for it in arrays for name in (it.name, *it.nodes)}
        #: Arrays and nodes that have not finished a boot since a power cut.
        self._cold: set[str] = set()
        #: Instant at which each array or node that boots has got its power.
        self._powered_s: dict[str, float] = {}
        self._cuts: deque[_Cut] = deque(maxlen=_KEPT_CUTS)

    def takes_time_to_boot(self, name: str) -> bool:
        """Return whether ``name`` has to boot once its present crashes are over."""
        array = self._arrays.get(name)
        return array is not None and array.boot_after_s(is_power_cut=name in self._cold) > 0

    def note_power_cut(self, names: Iterable[str]) -> None:
        self._cold.update(names)

    def is_booting(self, name: str) -> bool:
        return name in self._powered_s

    def cancel_boot(self, name: str) -> None:
        """Record that ``name`` has lost its power."""
        self._powered_s.pop(name, None)

    async def boot(self, name: str) -> bool:
        """Wait for the boot of ``name``; return False if it has lost its power meanwhile."""
        powered_s = self._powered_s[name] = self._clock.now()
        await self._clock.sleep(self._arrays[name].boot_s)
        if self._powered_s.get(name) != powered_s:
            return False
        del self._powered_s[name]
        self._cold.discard(name)
        return True

    @contextmanager
    def cut(self) -> Iterator[None]:
        """Record that the whole site has no power within the block."""
        cut = _Cut(self._clock.now())
        self._cuts.append(cut)
        yield
        cut.ended_s = self._clock.now()

    def site_power(self) -> SitePower:
        now_s = self._clock.now()
        cuts = [
            PowerCut(now_s - cut.began_s, None if cut.ended_s is None else now_s - cut.ended_s)
            for cut in self._cuts
        ]
        return SitePower({name: now_s - at_s for name, at_s in self._powered_s.items()}, cuts)

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        for name, powered_s in self._powered_s.items():
            conditions.expect(
                f"{name} is booting", powered_s + self._arrays[name].boot_s - self._clock.now()
            )
