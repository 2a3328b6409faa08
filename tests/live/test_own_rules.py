"""The user's own rules in the Prometheus of a running datacenter."""

from __future__ import annotations

import shutil
import signal

import pytest

from cluster.live.run.observer_record import running_observers
from cluster.live.run.process_table import alive, send
from cluster.live.run.run_state import find
from tests.support.commands.cli_output import run_command
from tests.support.launches.live_launch import becomes
from tests.support.monitoring.observe_command import observing, path_with_grafana
from tests.support.monitoring.observed_launch import UP, launched, loaded_rules
from tests.support.monitoring.prometheus_api import PrometheusApi

pytestmark = [
    pytest.mark.live,
    pytest.mark.prometheus,
    pytest.mark.skipif(shutil.which("promtool") is None, reason="needs Prometheus"),
]

RULES = """\
groups:
  - name: fusion-lab-alerts
    interval: 200ms
    limit: 10
    rules:
      - {record: "my:one", expr: 'label_replace(vector(1), "who", "me", "", "")'}
      - alert: NAME
        expr: my:one or label_replace(vector(1), "datacenter", "other", "", "")
        labels: {owner: "{{ $labels.who }}"}
"""


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", path_with_grafana(tmp_path))


def rules_option(folder, file, alert):
    (folder / file).write_text(RULES.replace("NAME", alert), "utf-16")
    return "--rules", file


def own_alerts(url):
    return sorted(rule["name"] for rule in loaded_rules(url) if rule["name"].startswith("My"))


def test_rules_of_a_launch_fire_and_outlive_its_prometheus(tmp_path, monkeypatch):
    with launched(tmp_path, monkeypatch, *rules_option(tmp_path, "a.yml", "MyA")) as told:
        prometheus = PrometheusApi(told["prometheus_url"])
        becomes(lambda: prometheus.states_of("MyA", owner="me", datacenter="lab"), {"firing"})
        assert prometheus.states_of("MyA", datacenter="other") == {"firing"}
        (tmp_path / "a.yml").unlink()
        process = running_observers(find("lab"))["prometheus"].process
        send(process, signal.SIGTERM)
        becomes(lambda: alive(process), False)
        with observing(tmp_path / "home", *rules_option(tmp_path, "b.yml", "MyB")) as command:
            assert own_alerts(command.document["prometheus_url"]) == ["MyA", "MyB"]


def test_observe_adds_and_updates_rules_and_two_sites_load_them_once(tmp_path, monkeypatch):
    option = rules_option(tmp_path, "a.yml", "MyA")
    with launched(tmp_path, monkeypatch, *option, second_site={"name": "spare"}) as told:
        url = told["prometheus_url"]
        becomes(lambda: any('"spare"' in rule["query"] for rule in loaded_rules(url)), True)
        assert own_alerts(url) == ["MyA"]
        for alert in ("MyB", "MyC"):
            assert (
                run_command("observe", "spare", *rules_option(tmp_path, "b.yml", alert)).code == 0
            )
            becomes(lambda: own_alerts(url), ["MyA", alert])
        assert run_command("observe", "lab", "--exit").code == 2


def test_a_resume_takes_rules_or_says_that_it_has_none(tmp_path, monkeypatch):
    option = rules_option(tmp_path, "a.yml", "MyA")
    with launched(tmp_path, monkeypatch):
        run_command("down")
        assert run_command("observe", "lab", *option).code == 2
        resumed = run_command(*UP, "--resume", *option)
        assert own_alerts(resumed.document["prometheus_url"]) == ["MyA"]
        assert "your own rules" not in resumed.err
        run_command("down")
        assert "your own rules, which aren't kept on resume" in run_command(*UP, "--resume").err


def test_a_bad_file_launches_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    said = run_command(*UP, "--rules=-none.yml")
    assert said.code == 2
    assert said.document["error"]["message"].endswith("-none.yml: no such file")
    assert not (tmp_path / "home" / "demo").exists()
