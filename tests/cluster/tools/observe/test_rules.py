"""Rules over the past, evaluated by a real Prometheus on samples that were sent to it."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from cluster.live.launch.prometheus_api import PrometheusServer
from cluster.telemetry.observe import programs
from cluster.telemetry.observe.places import PROMETHEUS_YML
from cluster.telemetry.observe.prometheus import NO_SCRAPES
from cluster.tools.observe import remote_write
from cluster.tools.observe.children import started
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rules import RuleEvaluation
from cluster.tools.observe.workspace import Workspace
from tests.support.launches.live_launch import free_address

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus")

#: Hours apart, so that the default lookback and the default length of blocks would not do.
GRID = ScrapeGrid(first_s=0.5, interval_s=3600.0, count=10, first_ms=1_704_067_200_000)

#: Values at each scrape; a dot is none.
SERIES = {"a": "0110111.11", "b": "...5......"}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PrometheusServer]:
    workspace = Workspace("rules")
    folder: Path = tmp_path_factory.mktemp("rules")
    workspace.folder = folder
    (folder / PROMETHEUS_YML).write_text(NO_SCRAPES)
    port = int(free_address().rpartition(":")[2])
    program = programs.receiving_prometheus(folder, port, GRID.interval_s, GRID.count)
    with started(program, workspace) as child:
        child.wait_until_ready(lambda: None)
        labels = [remote_write.encode_labels({"__name__": "x", "of": name}) for name in SERIES]
        signs = np.array([list(text) for text in SERIES.values()])
        values = np.where(signs == ".", "0", signs).astype(float)
        times_ms, found = GRID.times_ms(0, GRID.count), PrometheusServer(program.url)
        for body in remote_write.requests(
            labels, times_ms, values, signs != ".", np.zeros(2, bool)
        ):
            found.write(body)
        yield found


def course(server: PrometheusServer, expression: str) -> str:
    """Return the values of the only series of ``expression``, as in ``SERIES``."""
    times_ms = GRID.first_ms, GRID.time_ms(GRID.count - 1), GRID.interval_ms
    (series,) = server.query_range(expression, *times_ms)
    values = {round(at_s * 1000): text for at_s, text in series["values"]}
    return "".join(values.get(GRID.time_ms(k), ".") for k in range(GRID.count))


def test_a_series_ends_with_the_first_scrape_that_lacks_it(server: PrometheusServer) -> None:
    assert {name: course(server, f'x{{of="{name}"}}') for name in SERIES} == SERIES


def test_alerts_wait_anew_after_each_gap_and_use_recorded_series(server: PrometheusServer) -> None:
    evaluation = RuleEvaluation(server, GRID)
    evaluation.evaluate({"record": "twice", "expr": "2 * x"})
    evaluation.evaluate({"alert": "Late", "expr": "twice == 2", "for": "1h30m"})
    evaluation.evaluate({"alert": "Never", "expr": "twice == 10", "for": "5s"})
    evaluation.evaluate({"alert": "Now", "expr": "twice == 10", "labels": {"of": "other"}})
    assert course(server, 'ALERTS{alertname="Late",alertstate="pending",of="a"}') == ".11.11..11"
    assert course(server, 'ALERTS{alertname="Late",alertstate="firing",of="a"}') == "......1..."
    since = f'(ALERTS_FOR_STATE{{alertname="Late"}} - {GRID.first_ms // 1000}) / 3600'
    assert course(server, since) == ".11.444.88"
    assert course(server, 'ALERTS{alertname="Now",alertstate="firing",of="other"}') == "...1......"
    assert (set(evaluation.fired), evaluation.failed) == ({"Late", "Now"}, {})


def test_a_rule_that_fails_at_one_scrape_has_the_others(server: PrometheusServer) -> None:
    evaluation = RuleEvaluation(server, GRID)
    evaluation.evaluate({"record": "joined", "expr": 'x{of="a"} + on () x'})
    assert course(server, "joined") == "022.222.22"
    assert "duplicate series" in evaluation.failed["joined"]
