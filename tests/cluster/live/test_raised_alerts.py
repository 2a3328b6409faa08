"""Reading of alerts from Prometheus."""

from __future__ import annotations

import asyncio
import threading
from contextlib import contextmanager
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import pytest

from cluster.live.launch.raised_alerts import RaisedAlert, raised_of
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RunState
from cluster.tools.chaos.live.experiment import _with_alerts
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.report.document import to_json
from tests.cluster.tools.chaos.test_report import told
from tests.support.experiments import chaos_evidence


def series(name: str, values: list[tuple[float, str]], **labels: str) -> dict[str, Any]:
    alert = {"__name__": name, "alertname": "FusionHostDown", "severity": "critical", **labels}
    return {"metric": {"datacenter": "lab", **alert}, "values": [list(each) for each in values]}


def test_an_alert_that_comes_again_is_told_twice() -> None:
    active = [
        # Pending since 100, and again since 200; another host since 104, too short to fire.
        series(
            "ALERTS_FOR_STATE",
            [(105.0, "100"), (110.0, "100"), (115.0, "100"), (205.0, "200"), (210.0, "200")],
            host="cna-01",
        ),
        series("ALERTS_FOR_STATE", [(105.0, "104")], host="cna-02"),
    ]
    fired = [(110.0, "1"), (115.0, "1"), (210.0, "1")]
    firing = [series("ALERTS", fired, host="cna-01", alertstate="firing")]
    assert raised_of(active, firing) == [
        RaisedAlert("FusionHostDown", "critical", "cna-01", 100.0, 110.0),
        RaisedAlert("FusionHostDown", "critical", "cna-02", 104.0, None),
        RaisedAlert("FusionHostDown", "critical", "cna-01", 200.0, 210.0),
    ]


@contextmanager
def server(status, body):
    """Yield the address of a server that has one answer to every request."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", 0), Handler) as served:
        threading.Thread(target=served.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{served.server_port}"
        finally:
            served.shutdown()


def evidence_with(folder, **observers):
    state = RunState("lab", str(folder), myself("launcher"), "up", observers=observers)
    evidence = chaos_evidence.passed()
    return replace(evidence, run=asyncio.run(_with_alerts(evidence.run, state)))


def test_no_proxy_diverts_the_queries(tmp_path, monkeypatch):
    with server(200, b'{"data": {"result": []}}') as url, server(502, b"") as proxy:
        monkeypatch.setenv("http_proxy", proxy)
        monkeypatch.setenv("no_proxy", "")
        run = evidence_with(tmp_path, prometheus=url).run
    assert (run.alerts, run.why_no_alerts) == ((), "")


@pytest.mark.parametrize(
    ("status", "body"), [(503, b"not\nready"), (200, b"<html>"), (200, b"[]"), (422, b"")]
)
def test_a_report_says_that_the_alerts_could_not_be_read(tmp_path, status, body):
    with server(status, body) as url:
        evidence = evidence_with(tmp_path, prometheus=url)
    run = to_json(evidence)["run"]
    assert run["alerts"] is None
    assert f"HTTP {status}" in run["why_no_alerts"]
    for text in (answer_of(evidence).text(), told(evidence)):
        assert f"alerts: could not be read: {run['why_no_alerts']}" in text
    assert "didn't use Prometheus" not in told(evidence)


def test_a_run_that_nobody_observes_has_no_such_notice(tmp_path):
    evidence = evidence_with(tmp_path)
    assert (evidence.run.alerts, evidence.run.why_no_alerts) == (None, "")
    assert "could not be read" not in answer_of(evidence).text()
