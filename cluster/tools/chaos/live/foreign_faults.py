"""Faults that others have started in the datacenter of a live experiment, at either of its sites.

They are told from earlier ones by their names, since the clocks of two sites may differ.
"""

from __future__ import annotations

from collections.abc import Set
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cluster.live.chaos.injector import FaultKey
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RunState, find
from cluster.live.run.site_record import other_site
from cluster.live.timing.shared_clock import clock_of
from fusion.chaos.experiment.evidence import ForeignFault
from fusion.chaos.faults.kinds import FaultKind
from fusion.errors import NothingRuns


class _KnownFault(NamedTuple):
    """A fault of anybody. ``began_s`` is by the clock of the experiment."""

    kind: FaultKind
    targets: tuple[str, ...]
    site: str
    began_s: float
    is_over: bool


def running_sites(run: RunState) -> list[RunState]:
    """Return ``run``, and its other site if that is running."""
    if name := other_site(run.folder):
        with suppress(NothingRuns):
            other = find(name)
            if alive(other.launcher):
                return [run, other]
    return [run]


class ForeignFaults:
    """Finds the faults at the sites of ``run`` that are not among ``own``, which may grow."""

    def __init__(self, run: RunState, own: Set[FaultKey]) -> None:
        self._run = run
        self._own = own
        #: Faults that were over at the first reading.
        self._earlier: Set[FaultKey] | None = None

    async def met(self, zero_s: float) -> tuple[ForeignFault, ...]:
        """Return those that have lasted at any time since the first call, with instants that count
        from ``zero_s``. Raises ``FusionError`` if the records cannot be read.
        """
        known: dict[FaultKey, _KnownFault] = {}
        for site in running_sites(self._run):
            known |= self._faults_at(site)
        if self._earlier is None:
            self._earlier = {key for key, fault in known.items() if fault.is_over}
        foreign = [
            ForeignFault(fault.kind.value, fault.targets, fault.began_s - zero_s, fault.site)
            for key, fault in known.items()
            if key not in self._own and key not in self._earlier
        ]
        return tuple(sorted(foreign, key=lambda fault: fault.began_s))

    def _faults_at(self, site: RunState) -> dict[FaultKey, _KnownFault]:
        """Return the recorded faults of ``site``."""
        is_own_site = site is self._run
        site_name = "" if is_own_site else site.datacenter
        now_s = clock_of(self._run).now()
        behind_s = 0.0 if is_own_site else now_s - clock_of(site).now()
        # A healed fault is kept before its record is removed, so this order misses none.
        active = {each.name: each.fault for each in FaultRegistry(Path(site.folder)).faults()}
        healed = HealedFaults(Path(site.folder)).by_name()
        return {
            FaultKey(site.folder, name): _KnownFault(
                fault.kind, fault.targets, site_name, fault.at_s + behind_s, name in healed
            )
            for name, fault in (active | healed).items()
        }
