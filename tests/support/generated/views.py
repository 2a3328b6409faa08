"""The product's views of a simulated world, read without any effect on its run."""

from __future__ import annotations

from typing import Any, NamedTuple

from prometheus_client.samples import Sample

from cluster.api.operations.rows import Row
from cluster.api.operations.services import list_services
from cluster.api.operations.status import read_summary, status_row
from cluster.api.worlds.present_network import PresentNetwork
from cluster.api.worlds.simulated_deployment import connect_to
from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.targets import SiteTargets
from cluster.simulated.world.world import SimulatedWorld


class Series(NamedTuple):
    """A scraped sample. Its ``life`` changes when its process or its host starts again."""

    process: str
    life: Any
    type: str
    sample: Sample

    @property
    def key(self) -> tuple[str, ...]:
        return self.process, self.sample.name, *self.sample.labels.values()


class Reading(NamedTuple):
    """Services in the status, which has their figures as of the last report of the gateway."""

    at_s: float
    rows: dict[str, Row]

    def lost_at(self, at_s: float) -> dict[str, float]:
        """Return the lost times at an instant nearby, up to which open outages last."""
        lost = {}
        for name, row in self.rows.items():
            losing = 0.0 if row["answered_share"] is None else 1.0 - row["answered_share"]
            lost[name] = row["lost_s"] + losing * (at_s - self.at_s)
        return lost


class Views:
    """Uses the operations behind commands and library, so that it also works in experiments."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world
        self._connection = connect_to(world, PresentNetwork(world), world.clock, "oracles")
        self._targets = SiteTargets(world, 0.0, str)

    def status(self) -> Row:
        """Return ``fusion status --json``. Raises ``Unreachable``."""
        return status_row(at_once(read_summary(self._connection)))

    def services(self) -> dict[str, Row]:
        """Return ``Datacenter.services``. Raises ``Unreachable``."""
        return {row["name"]: row for row in at_once(list_services(self._connection))}

    def reading(self) -> Reading:
        rows, at_s = self.services(), self._world.loop.now_s
        if rows and (watch := self._world.vrm_facts.part(ServiceWatch)).known:
            at_s = watch.measured_s
        return Reading(at_s, rows)

    def scrape(self) -> list[Series]:
        targets, agents = self._targets.present(), self._world.supply.agents
        if self._world.vrm_facts is not None:
            self._world.vrm.update_view()
        return [
            Series(
                target.process,
                (collector, incarnations.get(sample.labels.get("host"))),
                metric.type,
                sample,
            )
            for target in targets
            for incarnations in [agents[target.chassis].powered if target.chassis else {}]
            for collector in target.collectors or ()
            for metric in collector.collect()
            for sample in metric.samples
        ]
