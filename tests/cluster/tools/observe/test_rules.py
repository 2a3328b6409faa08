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
from cluster.tools.observe.evaluation import FirstFiring, RuleEvaluation
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rules import rules_of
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


def evaluated(server: PrometheusServer, *steps: dict | list[dict], **group: str) -> RuleEvaluation:
    """Evaluate rules of the user's file ``f``; those in one list form a step."""
    evaluation = RuleEvaluation(server, GRID)
    for step in steps:
        rules = step if isinstance(step, list) else [step]
        evaluation.evaluate(list(rules_of([{"rules": rules, **group}], "f")))
    return evaluation


def firing(server: PrometheusServer, alert: str, labels: str = "") -> str:
    return course(server, f'ALERTS{{alertname="{alert}",alertstate="firing",{labels}}}')


def test_alerts_wait_anew_after_each_gap_and_use_recorded_series(server: PrometheusServer) -> None:
    evaluation = evaluated(
        server,
        {"record": "twice", "expr": "2 * x"},
        {"alert": "Late", "expr": "twice == 2", "for": "1h30m"},
        {"alert": "Never", "expr": "twice == 10", "for": "5s"},
        {"alert": "Now", "expr": "twice == 10", "labels": {"of": "other"}},
    )
    assert course(server, 'ALERTS{alertname="Late",alertstate="pending",of="a"}') == ".11.11..11"
    assert firing(server, "Late", 'of="a"') == "......1..."
    since = f'(ALERTS_FOR_STATE{{alertname="Late"}} - {GRID.first_ms // 1000}) / 3600'
    assert course(server, since) == ".11.444.88"
    assert firing(server, "Now", 'of="other"') == "...1......"
    assert evaluation.first_fired == [
        FirstFiring("Now", 3 * 3600 + 0.5, "f"),
        FirstFiring("Late", 6 * 3600 + 0.5, "f"),
    ]
    assert evaluation.failed == {}


def test_a_rule_that_fails_at_one_scrape_has_the_others(server: PrometheusServer) -> None:
    evaluation = evaluated(server, {"record": "joined", "expr": 'x{of="a"} + on () x'})
    assert course(server, "joined") == "022.222.22"
    assert "duplicate series" in evaluation.failed["joined"]


@pytest.mark.parametrize(
    ("expression", "waits", "keeps", "wanted"),
    [
        ("x == 5", "", "1h", "...11....."),
        ("x == 5", "", "1h1ms", "...111...."),
        ("x == 5", "1s", "1w", None),
        ("x == 1", "1h", "1s", "..11111111"),
        ("x == 1", "1h1ms", "1s", "......1111"),
    ],
)
def test_only_a_firing_alert_keeps_firing(
    server: PrometheusServer, expression: str, waits: str, keeps: str, wanted: str | None
) -> None:
    name = f"Kept_{waits}_{keeps}"
    rule = {"alert": name, "expr": expression, "for": waits, "keep_firing_for": keeps}
    has_fired = evaluated(server, rule).first_fired
    assert (firing(server, name) if has_fired else None) == wanted


def test_an_alert_that_keeps_firing_ends_with_the_run(server: PrometheusServer) -> None:
    evaluated(server, {"alert": "Endless", "expr": "x == 5", "keep_firing_for": "1y"})
    assert firing(server, "Endless") == "...1111111"
    assert server.query('ALERTS{alertname="Endless"}', GRID.time_ms(GRID.count) / 1000) == []


def test_only_alerts_fill_in_templates(server: PrometheusServer) -> None:
    labels = {"who": "{{ $labels.of }}/{{.Labels.of}} {{- $labels.none }}", "of": ""}
    evaluated(
        server,
        {"alert": "Filled", "expr": "x == 5", "labels": labels},
        {"record": "plain", "expr": "x == 5", "labels": {"who": "{{ $labels.of }}"}},
    )
    assert firing(server, "Filled", 'who="b/b",of=""') == "...1......"
    assert course(server, 'plain{who="{{ $labels.of }}"}') == "...5......"


@pytest.mark.parametrize(("interval", "hours"), [("30m", 1.5), ("2h", 4), ("1y", None)])
def test_a_group_is_evaluated_at_its_interval(
    server: PrometheusServer, interval: str, hours: float | None
) -> None:
    rule = {"alert": f"Every{interval}", "expr": "x == 1", "for": "30m"}
    evaluation = evaluated(server, rule, interval=interval)
    assert [each.at_s for each in evaluation.first_fired] == ([hours * 3600 + 0.5] if hours else [])


@pytest.mark.parametrize(("limit", "wanted"), [("1", "011.111.11"), ("2", SERIES["a"])])
def test_results_beyond_the_limit_fail(server: PrometheusServer, limit: str, wanted: str) -> None:
    name = f"most_{limit}"
    evaluation = evaluated(server, {"record": name, "expr": "x"}, limit=limit)
    assert course(server, f'{name}{{of="a"}}') == wanted
    assert (name in evaluation.failed) == (limit == "1")


def test_results_with_the_same_labels_fail(server: PrometheusServer) -> None:
    evaluation = evaluated(server, {"record": "same", "expr": "x", "labels": {"of": "all"}})
    assert course(server, "same") == "011.111.11"
    assert "same labels" in evaluation.failed["same"]


def test_a_range_fails(server: PrometheusServer) -> None:
    assert "range vector" in evaluated(server, {"alert": "R", "expr": "(x[2h])"}).failed["R"]


def test_rules_of_one_name_share_their_series(server: PrometheusServer) -> None:
    conditions = ("x == 1", 'x{of="a"} == 0')
    evaluation = evaluated(
        server,
        [{"alert": "Shared", "expr": each} for each in conditions],
        [{"record": "shared", "expr": each} for each in conditions],
    )
    assert (firing(server, "Shared"), course(server, "shared")) == ("1111111.11", SERIES["a"])
    assert evaluation.failed == {}


def test_a_recording_may_repeat_stored_series_but_not_change_them(server: PrometheusServer) -> None:
    first = {"record": "again", "expr": 'x{of="a"}'}
    assert evaluated(server, first, {"record": "again", "expr": "x"}).failed == {}
    assert (
        "conflicts with another rule"
        in evaluated(server, first | {"expr": "x + 1"}).failed["again"]
    )
    assert {name: course(server, f'again{{of="{name}"}}') for name in SERIES} == SERIES
