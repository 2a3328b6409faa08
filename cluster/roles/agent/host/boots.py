"""Hosts of a process that boot: they have power, and do not act yet."""

from __future__ import annotations

import math
from collections.abc import Sequence

from fusion.spec import HostSpec


class HostBoots:
    """Instants at which booting hosts of ``specs`` begin to act."""

    def __init__(self, specs: Sequence[HostSpec]) -> None:
        self._specs = {spec.name: spec for spec in specs}
        self._until_s: dict[str, float] = {}
        #: Instant of the next end of a boot, infinite if no host boots.
        self.next_s = math.inf

    def __contains__(self, host: str) -> bool:
        """Return whether ``host`` boots."""
        return host in self._until_s

    def begin(self, host: str, incarnation: int, now_s: float) -> None:
        """Note that ``host`` has got its power."""
        boot_s = self._specs[host].booting_s(incarnation)
        if boot_s:
            self._until_s[host] = now_s + boot_s
            self.next_s = min(self.next_s, now_s + boot_s)

    def cancel(self, host: str) -> None:
        """Note that ``host`` has lost its power."""
        self._keep({each: until_s for each, until_s in self._until_s.items() if each != host})

    def end(self, now_s: float) -> None:
        """End the boots that are complete."""
        self._keep({each: until_s for each, until_s in self._until_s.items() if until_s > now_s})

    def _keep(self, until_s: dict[str, float]) -> None:
        self._until_s, self.next_s = until_s, min(until_s.values(), default=math.inf)
