"""Scrapes of a simulated run, which are sent to Prometheus in batches."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import numpy as np
from numpy.typing import NDArray

from cluster.simulated.runs.targets import SimulatedTarget, SiteTargets
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.metrics.failures import CollectorGuard
from cluster.tools.observe import remote_write
from cluster.tools.observe.grid import ScrapeGrid

#: Samples that are sent together. The labels of a series are sent once for each batch.
_BATCH_SAMPLES = 2_000_000

#: Instants of ticks are products of floats.
_TOLERANCE_S = 1e-6


class Scraper:
    """Observer that reads the collectors of all processes, and gives ``send`` the requests.

    An error of its own ends the scrapes and is kept as ``failure``, since the run would report it
    as a failure of the datacenter.
    """

    def __init__(
        self,
        grid: ScrapeGrid,
        send: Callable[[bytes], None],
        experiment: str = "",
        experiment_from_s: float = 0.0,
    ) -> None:
        self._experiment = experiment
        self._experiment_from_s = experiment_from_s
        self._grid = grid
        self._send = send
        self._sites: list[SiteTargets] = []
        self._rows: dict[tuple[str, str, str], dict[tuple[str, ...], int]] = {}  # by target
        self._labels: list[bytes] = []
        self._batch: list[tuple[NDArray[np.int64], NDArray[np.float64]]] = []
        self._last_rows = np.empty(0, np.int64)  # of the last scrape that was sent
        self._sent = 0
        self.scrapes = self.samples = 0
        self.guard = CollectorGuard()
        self.failure: Exception | None = None

    def observe(self, world: SimulatedWorld) -> None:
        if self.failure is not None or self.scrapes == self._grid.count:
            return
        try:
            self._observe(world)
        except Exception as failure:
            self.failure = failure

    def finish(self) -> None:
        """Send the rest, and end all series one interval after the last scrape."""
        self._batch.append((np.empty(0, np.int64), np.empty(0)))
        self._send_batch()

    def _observe(self, world: SimulatedWorld) -> None:
        def experiment() -> str:
            return self._experiment if world.loop.now_s >= self._experiment_from_s else ""

        interval_s = self._grid.interval_s
        self._sites = self._sites or [SiteTargets(it, interval_s, experiment) for it in world.sites]
        left_s = self._grid.instant_s(self.scrapes) - world.loop.now_s
        # A new role needs a heartbeat to publish its first view.
        if left_s > 2 * max(site.datacenter.heartbeat_interval_s for site in world.sites):
            return
        targets = [(site.datacenter, each) for site in self._sites for each in site.present()]
        if left_s > _TOLERANCE_S:
            return
        rows: list[int] = []
        values: list[float] = []
        for datacenter, target in targets:
            self._scrape(datacenter, target, rows, values)
        self._batch.append((np.array(rows, np.int64), np.array(values, np.float64)))
        self.scrapes += 1
        self.samples += len(rows)
        if len(self._batch) * len(self._labels) >= _BATCH_SAMPLES:
            self._send_batch()

    def _scrape(
        self, datacenter: str, target: SimulatedTarget, rows: list[int], values: list[float]
    ) -> None:
        """Add the samples of ``target`` to ``rows`` and ``values``."""
        instance = target.node or target.process
        known = self._rows.setdefault((datacenter, target.role, instance), {})
        of_target = {
            "job": f"fusion-{datacenter}",
            "instance": instance,
            "role": target.role,
            "process": target.process,
        }
        if not known:
            known[()] = self._add_series("up", {}, of_target)
        rows.append(known[()])
        values.append(target.collectors is not None)
        for family in self.guard.collect(each.collect for each in target.collectors or ()):
            for sample in family.samples:
                key = (sample.name, *sample.labels.values())
                row = known.get(key)
                if row is None:
                    row = known[key] = self._add_series(sample.name, sample.labels, of_target)
                rows.append(row)
                values.append(sample.value)

    def _add_series(self, name: str, own: Mapping[str, str], of_target: Mapping[str, str]) -> int:
        """Return the row of a new series. As in Prometheus, labels of the target prevail."""
        kept = {f"exported_{key}" if key in of_target else key: text for key, text in own.items()}
        self._labels.append(remote_write.encode_labels({"__name__": name, **kept, **of_target}))
        return len(self._labels) - 1

    def _send_batch(self) -> None:
        shape = len(self._labels), len(self._batch)
        values, present, before = np.zeros(shape), np.zeros(shape, bool), np.zeros(shape[0], bool)
        for column, (rows, scraped) in enumerate(self._batch):
            values[rows, column], present[rows, column] = scraped, True
        before[self._last_rows] = True
        times_ms = self._grid.times_ms(self._sent, self._sent + len(self._batch))
        for body in remote_write.requests(self._labels, times_ms, values, present, before):
            self._send(body)
        self._last_rows = self._batch[-1][0]
        self._sent += len(self._batch)
        self._batch.clear()
