"""Records of an earlier format have everything that readers of the current one rely on."""

from __future__ import annotations

import json
from typing import Any

import pytest

from cluster.telemetry.state_history.health.tables import with_health
from cluster.telemetry.state_history.history_file import FORMAT, TABLES
from cluster.telemetry.state_history.states import VmDisplayState
from cluster.tools.console.catalog import read
from cluster.tools.console.upgrades.steps import upgrade
from tests.released.interfaces import DATA

RECORDS = sorted(folder.name for folder in DATA.glob("record*"))


@pytest.fixture
def document() -> dict[str, Any]:
    """A record of version 0.2, in which the service ``shop`` needs a primary among three VMs."""
    return json.loads((DATA / "record-9de41679" / TABLES).read_text("utf-8"))


@pytest.mark.parametrize("record", RECORDS)
def test_a_released_record_is_read_in_the_current_format(record: str) -> None:
    assert read(DATA / record).document["format"] == FORMAT


def test_the_current_format_is_left_alone() -> None:
    document = {"format": FORMAT}
    upgrade(document)
    assert document == {"format": FORMAT}


def test_service_states_get_the_instants_and_totals_of_client_gaps(document) -> None:
    document["tables"]["gaps"] = {
        str(client): {"client": client, "began": 9.5, "ended": 12.0} for client in range(3)
    }
    upgrade(document)
    *_, down, up = document["tables"]["services"].values()
    (downtime,) = with_health(document)["tables"]["downtimes"].values()
    assert (down["state"], down["began"], down["ended"]) == ("down", 10.0, downtime["ended"])
    assert (up["state"], up["lost"]) == ("up", pytest.approx(downtime["ended"] - 10.0))
    assert downtime["ended"] >= 12.0


def test_health_counts_the_down_vms_of_a_record_without_waits(document) -> None:
    document["counts"][-1][1 + VmDisplayState.FROZEN] = 2
    upgrade(document)
    *_, health = with_health(document)["tables"]["health"].values()
    assert (health["level"], health["summary"]) == ("outage", "2 VMs are frozen")


def test_traces_and_blocked_ports_get_their_details(document) -> None:
    steps = [
        {"stage": "port", "place": "web-01.0", "text": "enters VLAN 20"},
        {"stage": "uplink", "place": "cna-01 eth0", "text": "is down"},
    ]
    trace = {"reached": False, "reason": "no-uplink", "sentence": "", "steps": steps}
    settings = {"closed": [["web-01", "front"]]}
    document["tables"] |= {"ways": {"1": trace}, "networks": {"1": settings}}
    upgrade(document)
    assert [step["vlan"] for step in steps] == [20, None]
    assert trace["dropped"] == "Dropped at cna-01. This host has no working uplink."
    assert settings["closed"] == [["web-01", "front", None, "down", "closed"]]
