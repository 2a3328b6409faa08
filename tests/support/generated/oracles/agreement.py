"""Views of a running datacenter against each other."""

from __future__ import annotations

from collections import Counter
from typing import Any

from cluster.api.errors import Unreachable
from cluster.api.operations.rows import Row
from tests.support.generated.bounds import BLINDING, disturbed, interval_s
from tests.support.generated.findings import Findings
from tests.support.generated.oracles.services import check_states
from tests.support.generated.periods import within
from tests.support.generated.truth import Truth
from tests.support.generated.views import Series, Views

#: Figures of a service that only grow, with their metrics.
TOTALS = {
    "lost_s": "fusion_service_lost_seconds_total",
    "unmeasured_s": "fusion_service_unmeasured_seconds_total",
}


class Inspector:
    """Reads all cheap views of one world, again and again."""

    def __init__(self, findings: Findings, truth: Truth) -> None:
        self.views = Views(truth.world)
        self._findings, self._truth = findings, truth
        self._vrm_seen_s: dict[int, float] = {}  # for the first time, by generation
        self._counters: dict[tuple[Any, ...], float] = {}

    def inspect(self, *, with_metrics: bool = True) -> None:
        """Compare the views now. Metrics cost several times as much as all others."""
        scraped = self.views.scrape() if with_metrics else []
        if with_metrics:
            self._check_series(scraped)
        try:
            status = self.views.status()
        except Unreachable as error:
            self._findings.expect("views.answer", self._may_lack_vrm(), str(error))
            return
        self._truth.refresh()
        started_s = self._vrm_seen_s.setdefault(status["vrm"]["generation"], status["now_s"])
        check_states(self._findings, self._truth, status, started_s)
        if with_metrics:
            self._compare_inventory(status, scraped)
            self._compare_services(status, scraped)

    def _may_lack_vrm(self) -> bool:
        world = self._truth.world
        is_switching = world.vrm_pair is not None and world.vrm_facts is None
        now = world.loop.now_s, world.loop.now_s + 1
        return is_switching or bool(within(disturbed(self._truth, BLINDING), now))

    def _check_series(self, scraped: list[Series]) -> None:
        twice = [key for key, count in Counter(it.key for it in scraped).items() if count > 1]
        self._findings.expect("metrics.unique", not twice, f"twice: {twice}")
        counters = {(it.key, it.life): it.sample.value for it in scraped if _only_grows(it)}
        fallen = [
            f"{key[0]} fell from {before} to {value}"
            for key, value in counters.items()
            if value < (before := self._counters.get(key, 0.0)) - 1e-6
        ]
        now_s = self._truth.world.loop.now_s
        self._findings.expect("metrics.counters", not fallen, f"at {now_s} s: {fallen}")
        self._counters = counters

    def _compare_inventory(self, status: Row, scraped: list[Series]) -> None:
        for part in ("hosts", "vms"):
            listed = Counter((row["cluster"], row["state"]) for row in status[part])
            samples = [it.sample for it in scraped if it.sample.name == f"fusion_vrm_{part}"]
            counted = Counter(
                {(it.labels["cluster"], it.labels["state"]): it.value for it in samples}
            )
            message = f"{part}: status has {listed}, metrics have {+counted}"
            self._findings.expect("views.inventory", listed == counted, message)

    def _compare_services(self, status: Row, scraped: list[Series]) -> None:
        library = self.views.services()
        metrics = {
            (it.sample.name, it.sample.labels.get("service")): it.sample.value for it in scraped
        }
        leading = [it.sample.labels for it in scraped if it.sample.name == "fusion_service_leader"]
        for row in status["services"]:
            name = row["name"]
            self._findings.expect("views.services", row == library[name], f"{row}, {library[name]}")
            if row["state"] != "unknown":
                leaders = {it["vm"] for it in row["leaders"]}
                in_metrics = {it["vm"] for it in leading if it["service"] == name}
                message = f"{name} has the leaders {leaders}, in metrics {in_metrics}"
                self._findings.expect("views.services", leaders == in_metrics, message)
            for figure, metric in TOTALS.items():
                if figure == "unmeasured_s" and row["state"] == "unknown" and not row["reason"]:
                    continue  # a late report can take this time back, so a counter must omit it
                value = metrics.get((metric, name))
                holds = value is not None and abs(value - row[figure]) <= interval_s(self._truth)
                message = f"{name} at {status['now_s']} s: {figure} {row[figure]}, metric {value}"
                self._findings.expect("views.services", holds, message)


def _only_grows(series: Series) -> bool:
    """Counters of a VM count since its start on its host, so they may begin anew."""
    return series.type == "counter" and not series.sample.name.startswith("fusion_vm_")
