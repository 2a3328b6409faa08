"""Metrics of the parties of a simulated site, each at a port of its own, and their discovery."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cluster.api.errors import Closed
from cluster.api.served.entrance import SiteEntrance
from cluster.api.served.pacer import STEP_S
from cluster.api.served.ports import PartyPorts, metrics_url
from cluster.api.served.threads import Threads
from cluster.live.actors.exporter import Exporter
from cluster.live.run.ports import LOOPBACK
from cluster.programs.overview import rows_for_metrics
from cluster.runtime import wall_clock
from cluster.runtime.parties import LAUNCHER, VRM, VRM_NODES
from cluster.simulated.runs.targets import SimulatedTarget, SiteTargets
from cluster.telemetry.metrics.discovery import Target, discovery
from cluster.telemetry.metrics.failures import CollectorGuard, ScrapeDropped
from cluster.telemetry.metrics.programs import ProgramMetrics

#: Wall time after which a scrape of a party that hangs is dropped; its client has gone by then.
_SILENT_S = 60.0


class SiteMetrics:
    """Reads the world at each scrape, without any effect on it."""

    def __init__(self, entrance: SiteEntrance, threads: Threads, numbers: dict[str, int]) -> None:
        self.ports = PartyPorts(partial(_MetricsPort, self, threads), numbers)
        self._entrance = entrance
        self._guard = CollectorGuard()
        #: Returns the name of an experiment that runs beside the datacenter, if any.
        self.experiment: Callable[[], str] = str
        self._targets = SiteTargets(
            entrance.site, 0.0, self._running, entrance.pacer.status, by_hand=True
        )
        self._targets.present()  # roles keep their views up to date from now on

    def read(self, party: str) -> list[Metric]:
        with self._holding(party):
            site = self._entrance.site
            if party in (VRM, *VRM_NODES) and site.vrm is not None and site.vrm_facts is not None:
                site.vrm.update_view()
            found = list(self._guard.collect(each.collect for each in self._collectors(party)))
        simulation = self._entrance.simulation
        if party == LAUNCHER and site is simulation.world:  # the world need not wait for this
            read = partial(rows_for_metrics, simulation.run_folder)
            found += self._guard.collect([ProgramMetrics(site.datacenter.name, read).collect])
        return found

    def discovery(self) -> str:
        with self._holding(VRM):
            targets = [
                Target(
                    it.role, it.process, metrics_url(self.ports.number(it.node or _party_of(it)))
                )
                for it in self._targets.present()
            ]
        return json.dumps(discovery(targets))

    def _running(self) -> str:
        return self.experiment()

    def _collectors(self, party: str) -> Sequence[Collector]:
        pair = self._entrance.site.storage.pairs.get(party)
        if pair is not None and pair.active is not None:
            party = pair.active.name
        found = (it for it in self._targets.present() if party in (_party_of(it), it.node))
        return next((it.collectors or () for it in found), ())

    @contextmanager
    def _holding(self, party: str) -> Iterator[None]:
        """Hold the world once ``party`` is awake. Raises ``ScrapeDropped``."""
        simulation, give_up_s = self._entrance.simulation, wall_clock.monotonic() + _SILENT_S
        try:
            while wall_clock.monotonic() < give_up_s:
                with simulation.turn():
                    if not self._entrance.hangs(party):
                        yield
                        return
                wall_clock.sleep(5 * STEP_S)
        except Closed as closed:
            raise ScrapeDropped from closed
        raise ScrapeDropped


def _party_of(target: SimulatedTarget) -> str:
    return target.chassis or target.process


class _MetricsPort(Collector):
    def __init__(self, metrics: SiteMetrics, threads: Threads, party: str, port: int) -> None:
        self._metrics, self._threads, self._party = metrics, threads, party
        self._exporter = Exporter(
            f"{LOOPBACK}:{port}",
            [self],
            metrics.discovery if party in (VRM, *VRM_NODES) else None,
            of_process=party == LAUNCHER,  # all parties are one process
        )

    def collect(self) -> list[Metric]:
        return self._metrics.read(self._party)

    def close(self) -> None:
        self._threads.adopt(self._exporter.close())
