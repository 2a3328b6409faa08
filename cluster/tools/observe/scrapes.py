"""Scrapes of a simulated run, which are sent to Prometheus in batches."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from itertools import takewhile

import numpy as np

from cluster.runtime.quiet import Skip
from cluster.simulated.runs.targets import SimulatedTarget, SiteTargets
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.metrics.failures import CollectorGuard
from cluster.tools.observe import remote_write
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.skipped_scrapes import Course, Scrape, SkippedScrapes, course_of

#: Samples that are sent together. The labels of a series are sent once for each batch.
_BATCH_SAMPLES = 2_000_000

#: Endings of the sample names of a metric, by its type.
_NAME_ENDS = {
    "counter": ("_total",),
    "info": ("_info",),
    "histogram": ("_bucket", "_count", "_sum"),
}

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
        ends_s: float = math.inf,
    ) -> None:
        self._ends_s = ends_s
        self._experiment = experiment
        self._experiment_from_s = experiment_from_s
        self._grid = grid
        self._send = send
        self._sites: list[SiteTargets] = []
        self._rows: dict[tuple[str, str, str], dict[tuple[str, ...], int]] = {}  # by target
        self._labels: list[bytes] = []
        self._courses: list[Course] = []  # of each series
        self._batch: list[Scrape] = []
        #: The skip whose scrapes are still to be filled in.
        self._skipped: SkippedScrapes | None = None
        self._next_within = 0  # number of the first scrape that it has no sample for
        #: Processes at the last check of the targets.
        self._population: object = None
        self._last_rows = np.empty(0, np.int64)  # of the last scrape that was sent
        self._sent = 0
        self.scrapes = self.samples = 0
        #: Names and jobs of all metrics, including those that have had no samples.
        self.served: set[tuple[str, str]] = set()
        self.guard = CollectorGuard()
        self.failure: Exception | None = None

    def observe(self, world: SimulatedWorld) -> None:
        if not self._sites:
            self._sites = self._targets_of(world)
            world.skipping.follow(lambda skip: self._try(self._begin_skip, world, skip))
        self._try(self._observe, world)

    def _try[**P](self, work: Callable[P, None], *arguments: P.args, **options: P.kwargs) -> None:
        if self.failure is not None or self.scrapes == self._grid.count:
            return
        try:
            work(*arguments, **options)
        except Exception as failure:
            self.failure = failure

    def finish(self) -> None:
        """Send the rest, and end all series one interval after the last scrape."""
        self._batch.append(Scrape(math.inf, np.empty(0, np.int64), np.empty(0)))
        self._send_batch()

    def _targets_of(self, world: SimulatedWorld) -> list[SiteTargets]:
        def experiment() -> str:
            return self._experiment if world.loop.now_s >= self._experiment_from_s else ""

        return [SiteTargets(site, self._grid.interval_s, experiment) for site in world.sites]

    def _observe(self, world: SimulatedWorld) -> None:
        now_s = world.loop.now_s
        # A new role needs a heartbeat from its first scrape to publish a view.
        if (population := [site.fabric.population for site in world.sites]) != self._population:
            self._population = population
            for site in self._sites:
                site.present()
        if self._skipped is not None:
            self._follow_skip(self._skipped, world)
        elif self._due_instants_s(now_s):
            self._add([self._scrape_all(now_s)])

    def _begin_skip(self, world: SimulatedWorld, skip: Skip) -> None:
        if self._skipped is None:
            for site in self._sites:
                site.publish(ahead_s=skip.lasting_s)
            self._skipped = SkippedScrapes(self._scrape_all(world.loop.now_s))
            self._next_within = self.scrapes
        self._skipped.until_s = skip.at_s + skip.lasting_s

    def _follow_skip(self, skipped: SkippedScrapes, world: SimulatedWorld) -> None:
        """Read the samples of a skip, and fill it in once all roles have published new views."""
        now_s = world.loop.now_s
        # The gateway needs a heartbeat to report services, and the VRM another to publish them.
        passing_s = 2 * world.datacenter.heartbeat_interval_s + world.datacenter.tick_s
        # A run may end sooner after a skip. Its observers then scrape it a last time at its end.
        published_s = min(skipped.until_s + passing_s, self._ends_s)
        if now_s < skipped.until_s - _TOLERANCE_S:
            if self._grid.instant_s(self._next_within) <= now_s + _TOLERANCE_S:
                for site in self._sites:
                    site.publish()
                skipped.within.append(self._scrape_all(now_s))
                self._next_within += len(self._due_instants_s(now_s, self._next_within))
        elif now_s >= published_s - _TOLERANCE_S:
            self._skipped = None
            if instants_s := self._due_instants_s(now_s):
                for site in self._sites:
                    site.publish()
                after = self._scrape_all(now_s)
                self._add(skipped.fill(instants_s, after, np.array(self._courses)))

    def _due_instants_s(self, now_s: float, first: int = 0) -> list[float]:
        """Return the instants up to ``now_s`` whose scrapes are missing, from number ``first``."""
        coming_s = map(self._grid.instant_s, range(first or self.scrapes, self._grid.count))
        return list(takewhile(lambda at_s: at_s <= now_s + _TOLERANCE_S, coming_s))

    def _add(self, scrapes: Sequence[Scrape]) -> None:
        for scrape in scrapes:
            self._batch.append(scrape)
            self.scrapes += 1
            self.samples += len(scrape.rows)
            if len(self._batch) * len(self._labels) >= _BATCH_SAMPLES:
                self._send_batch()

    def _scrape_all(self, now_s: float) -> Scrape:
        rows: list[int] = []
        values: list[float] = []
        for site in self._sites:
            for target in site.present():
                self._scrape(site.datacenter, target, rows, values)
        return Scrape(now_s, np.array(rows, np.int64), np.array(values, np.float64))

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
            if not family.samples:
                ends = _NAME_ENDS.get(family.type, ("",))
                self.served.update((family.name + end, of_target["job"]) for end in ends)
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
        self.served.add((name, of_target["job"]))
        self._courses.append(course_of(name, of_target["role"]))
        return len(self._labels) - 1

    def _send_batch(self) -> None:
        shape = len(self._labels), len(self._batch)
        values, present, before = np.zeros(shape), np.zeros(shape, bool), np.zeros(shape[0], bool)
        for column, (_, rows, scraped) in enumerate(self._batch):
            values[rows, column], present[rows, column] = scraped, True
        before[self._last_rows] = True
        times_ms = self._grid.times_ms(self._sent, self._sent + len(self._batch))
        for body in remote_write.requests(self._labels, times_ms, values, present, before):
            self._send(body)
        self._last_rows = self._batch[-1].rows
        self._sent += len(self._batch)
        self._batch.clear()
