"""Boots of arrays and power cuts of a live datacenter, as its recorded faults show them.

Each machine has these records, so the process of an array and power control agree without a call.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cluster.live.run.experiment_registry import ExperimentRegistry
from cluster.live.run.saved_datacenter import SavedTopology
from cluster.runtime.clock import Clock
from cluster.runtime.power import PowerCut, SitePower
from fusion.chaos.faults.kinds import Extent, PartyRole
from fusion.chaos.faults.spans import FaultSpan
from fusion.errors import FusionError
from fusion.spec import ArraySpec

#: Healed faults that are read; more do not end during one boot.
_RECENT_FAULTS = 200


class PowerHistory:
    """Reads the faults of the run in ``folder``. An array boots from the end of its crash."""

    def __init__(self, folder: Path, clock: Clock) -> None:
        self._faults = ExperimentRegistry(folder)
        self._topology = SavedTopology(folder)
        self._clock = clock

    def takes_time_to_boot(self, name: str) -> bool:
        """Return whether ``name`` is an array with a boot time, or a node of one."""
        array = self._array_of(name)
        return array is not None and array.boot_s > 0

    def is_booting(self, name: str) -> bool:
        """Return whether the array or node ``name`` boots, if it has no process now."""
        booting = self.site_power().array_booted_s
        array = self._array_of(name) if booting else None
        return array is not None and (name in booting or array.name in booting)

    def site_power(self) -> SitePower:
        now_s = self._clock.now()
        spans = self._faults.spans(now_s, _RECENT_FAULTS)
        cuts = sorted(self._cuts(spans, now_s), key=lambda cut: -cut.began_ago_s)
        return SitePower(self._booted_s(spans, now_s), cuts)

    def _booted_s(self, spans: list[FaultSpan], now_s: float) -> dict[str, float]:
        powered_s: dict[str, float] = {}
        for span in spans:
            spec = span.fault.kind.spec
            if spec.kills_server and spec.targets_only(PartyRole.ARRAY, PartyRole.ARRAY_NODE):
                ended_s = math.inf if span.ended_s is None else span.ended_s
                for name in span.fault.targets:
                    powered_s[name] = max(ended_s, powered_s.get(name, ended_s))
        arrays = {name: self._array_of(name) for name in powered_s}
        return {
            name: now_s - powered_s[name]
            for name, array in arrays.items()
            if array is not None and 0.0 <= now_s - powered_s[name] < array.boot_s
        }

    def _cuts(self, spans: list[FaultSpan], now_s: float) -> Iterator[PowerCut]:
        for span in spans:
            is_of_site = span.fault.kind.spec.extent is Extent.SITE
            if is_of_site and self._topology.read().name in span.fault.targets:
                ended_ago_s = None if span.ended_s is None else now_s - span.ended_s
                yield PowerCut(now_s - span.began_s, ended_ago_s)

    def _array_of(self, name: str) -> ArraySpec | None:
        with suppress(FusionError):  # an older version has launched it, without boots of arrays
            arrays = self._topology.read().arrays
            return next((it for it in arrays if name == it.name or name in it.nodes), None)
        return None
