"""The Alertmanager example, with the real program and the alerts of simulated failures."""

from __future__ import annotations

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.telemetry.observe import folder
from cluster.telemetry.observe.places import ALERTMANAGER_YML
from fusion.chaos.faults.kinds import FaultKind
from tests.cluster.telemetry.observe.test_rules import needs_promtool
from tests.simulated.telemetry.test_alert_texts import under
from tests.support.experiments.one_fault import datacenter_for
from tests.support.launches.live_launch import eventually
from tests.support.monitoring.alarm_receivers import web_server
from tests.support.monitoring.alertmanager import alertmanager, needs_alertmanager

pytestmark = [needs_promtool, needs_alertmanager]


@pytest.mark.parametrize(
    ("fault", "causes", "symptom"),
    [
        (
            ("host_crash", "cna-1"),
            ["Host cna-1 is dead or cut off", "cna-1 is not responding to scrapes"],
            "web-1 is down; cause: fencing of cna-1 (storage.lease)",
        ),
        (
            ("partition", "san-1"),
            ["No host can reach storage san-1"],
            "web-2 is down; cause: storage san-1 not responding",
        ),
        (
            ("site_loss",),
            ["All VMs in paris are down"],
            "Service shop is down; cause: site paris down",
        ),
    ],
)
def test_a_failure_is_one_notification_with_its_cause_first(fault, causes, symptom, tmp_path):
    source = datacenter_for(FaultKind.HOST_CRASH)
    source["vms"][0]["boot"] = "30s"
    _, firing = under(source, tmp_path, lambda dc: dc.fault(*fault), scrapes=4)
    notice = {"alertname": "FusionExperimentRunning", "severity": "info", "datacenter": "paris"}
    alerts = [{"labels": notice, "annotations": {"summary": "a notice"}}]
    alerts += [alert._asdict() for alert in firing[-1]]

    folder.write(tmp_path / "written", load("demo"))
    example = tmp_path / "written" / ALERTMANAGER_YML
    settings = yaml.safe_load(example.read_bytes())
    with web_server() as receiver:
        settings["route"]["group_wait"] = "1s"
        settings["receivers"][1]["slack_configs"][0]["api_url"] = receiver.url
        example.write_text(yaml.safe_dump(settings), "utf-8")
        with alertmanager(example) as server:
            eventually("Alertmanager is ready", server.is_ready)
            server.post(alerts)
            (message,) = receiver.documents.get(timeout=60)["attachments"]

    lines = message["text"].splitlines()
    assert message["title"] == f"paris: {len(lines)} firing"
    assert sorted(lines[: len(causes)]) == [f"*Cause:* {cause}" for cause in causes]
    symptoms = lines[len(causes) :]
    assert symptom in symptoms
    assert not [line for line in symptoms if line.startswith(("*Cause", "a notice"))]
    assert not [line for line in symptoms if "is not responding to clients" in line]
