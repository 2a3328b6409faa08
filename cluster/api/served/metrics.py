"""Metrics of the parties of a simulated site, each at a port of its own, and their discovery.

Prometheus is to see the same targets as in a live datacenter, although all parties are one process
here. So the scrape of a party that hangs gets no answer either.
"""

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
_HUNG_SCRAPE_S = 60.0


class SiteMetrics:
    """Reads the world at each scrape, without any effect on it.

    Scrapes arrive in the threads of the exporters. ``numbers`` has the port numbers by party.
    """

    def __init__(self, entrance: SiteEntrance, threads: Threads, numbers: dict[str, int]) -> None:
        self.ports = PartyPorts(partial(_MetricsPort, self, threads), numbers)
        self._entrance = entrance
        self._guard = CollectorGuard()
        #: Returns the name of an experiment that runs beside the datacenter, if any.
        self.experiment: Callable[[], str] = lambda: ""
        self._targets = SiteTargets(
            entrance.site, 0.0, self._experiment_name, entrance.pacer.status, by_hand=True
        )
        self._targets.present()  # roles keep their views up to date from now on

    def read(self, party: str) -> list[Metric]:
        """Return the metrics of ``party``. Raises ``ScrapeDropped``."""
        with self._world_locked(party):
            site = self._entrance.site
            if party in (VRM, *VRM_NODES) and site.vrm is not None and site.vrm_facts is not None:
                site.vrm.update_view()
            found = list(self._guard.collect(each.collect for each in self._collectors(party)))
        simulation = self._entrance.simulation
        # The supervisor of programs is another process, so it is asked without the lock.
        if party == LAUNCHER and site is simulation.world:
            read = partial(rows_for_metrics, simulation.run_folder)
            found += self._guard.collect([ProgramMetrics(site.datacenter.name, read).collect])
        return found

    def discovery(self) -> str:
        """Return the present targets, as JSON for the HTTP service discovery of Prometheus."""
        with self._world_locked(VRM):
            targets = [
                Target(
                    it.role, it.process, metrics_url(self.ports.number(it.node or _party_of(it)))
                )
                for it in self._targets.present()
            ]
        return json.dumps(discovery(targets))

    def _experiment_name(self) -> str:
        """Call ``experiment``, which its owner may have replaced since the targets were made."""
        return self.experiment()

    def _collectors(self, party: str) -> Sequence[Collector]:
        """Return the collectors of ``party``; for an array with a standby, of its active node."""
        pair = self._entrance.site.storage.pairs.get(party)
        if pair is not None and pair.active is not None:
            party = pair.active.name
        found = (it for it in self._targets.present() if party in (_party_of(it), it.node))
        return next((it.collectors or () for it in found), ())

    @contextmanager
    def _world_locked(self, party: str) -> Iterator[None]:
        """Stop the world within the block, once ``party`` does not hang.

        The lock is released between attempts, or the hang could never end. Raises
        ``ScrapeDropped``.
        """
        simulation, give_up_s = self._entrance.simulation, wall_clock.monotonic() + _HUNG_SCRAPE_S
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
    """Return the party at whose port ``target`` is scraped."""
    return target.chassis or target.process


class _MetricsPort(Collector):
    """HTTP exporter of one party. Those of the VRM also serve the service discovery."""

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
