"""Links in alerts have Grafana's address only if that Grafana runs."""

from __future__ import annotations

import shutil

import pytest

from cluster.telemetry.observe import programs
from tests.support.launches.live_launch import becomes
from tests.support.monitoring.observe_command import observing, path_with_grafana
from tests.support.monitoring.observed_launch import launched, loaded_rules

pytestmark = [
    pytest.mark.live,
    pytest.mark.prometheus,
    pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus"),
]


@pytest.fixture(params=["works", "fails", "missing"])
def grafana(request, tmp_path, monkeypatch):
    if request.param != "missing":
        monkeypatch.setenv("PATH", path_with_grafana(tmp_path))
    elif programs.is_here(programs.GRAFANA):
        pytest.skip("needs a machine without Grafana")
    if request.param == "fails":
        (tmp_path / "bin" / "grafana").write_text("#!/bin/sh\nexit 1\n")
    return request.param


def assert_links_match(told, grafana):
    def linked_servers():
        alerts = [it for it in loaded_rules(told["prometheus_url"]) if it["type"] == "alerting"]
        links = [
            it["annotations"][key] for it in alerts for key in ("dashboard_url", "runbook_url")
        ]
        return {link.partition("/d/")[0] for link in links}

    assert bool(told["grafana_url"]) == (grafana == "works")
    becomes(linked_servers, {told["grafana_url"] or ""})


def test_links_of_a_launch(tmp_path, monkeypatch, grafana):
    with launched(tmp_path, monkeypatch, "--observe") as told:
        assert_links_match(told, grafana)


def test_links_of_fusion_observe(tmp_path, monkeypatch, grafana):
    with launched(tmp_path, monkeypatch), observing(tmp_path / "home", "lab") as command:
        assert_links_match(command.document, grafana)
