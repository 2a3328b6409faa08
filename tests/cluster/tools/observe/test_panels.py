"""Panels of a simulated run with a pool and a quorum, filled by a real Prometheus."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import groupby
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.runs import provenance
from cluster.simulated.runs.changes import AddedFault, SentRequest
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.telemetry.observe.host_states import SHOWN_STATES
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.storage.pool_spec import Condition
from tests.support.monitoring.replays import Replay, replayed
from tests.support.storage.pools import pool_file

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus")

KEYS = {
    "platform": "proxmox",
    "clients": [],
    "services": [{"name": "shop", "needs": [{"all": "on-h1"}], "objective": "99.9%"}],
}

#: The first death leaves both quorums, and the second ends them.
MIGRATION = vrm_pb2.MigrateVmOrder(request_id="move", vm="on-h2", host="h4")
CHANGES = (
    SentRequest(35.0, "/fusion.v1.Vrm/MigrateVm", MIGRATION),
    AddedFault(Fault(FaultKind.VRM_CRASH, 50.0, 10.0, ("vrm",))),
    AddedFault(Fault(FaultKind.HOST_CRASH, 62.0, 900.0, ("h1",))),
    AddedFault(Fault(FaultKind.HOST_CRASH, 272.0, 900.0, ("h2",))),
)
END_S = 360


@dataclass(frozen=True, slots=True)
class Panels:
    """The dashboards of a replayed run."""

    outcome: RunOutcome
    replay: Replay

    def courses(self, dashboard: str, title: str) -> dict[str, list[float]]:
        """Return the values through which each series goes, by its legend."""
        lines = self.replay.dashboard(dashboard, END_S).lines(title)
        return {name: [it for it, _ in groupby(line.values())] for name, line in lines.items()}

    def rows(self, dashboard: str, title: str, at_s: int) -> list[dict[str, Any]]:
        return self.replay.dashboard(dashboard, at_s).rows(title)


@pytest.fixture(scope="module")
def panels(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Panels]:
    folder = tmp_path_factory.mktemp("panels")
    (folder / "dc.yaml").write_text(json.dumps(pool_file(4, top=KEYS, rebuild_after="1m")))
    request = RunRequest(load(str(folder / "dc.yaml")), END_S + 1.0).with_changes(CHANGES)
    outcome = record(request, folder / "run", provenance.current_origin())
    with replayed(folder, "run") as replay:
        yield Panels(outcome, replay)


def test_a_pool_is_shown_from_healthy_to_blocked(panels: Panels) -> None:
    conditions = [[*Condition][int(it)] for it in panels.courses("storage", "Condition")["tank"]]
    assert conditions == ["healthy", "stalled", "degraded", "blocked"]
    assert panels.courses("storage", "Arrays")["tank"][-4:] == [0, 2, 0, 2]
    assert {"tank: h1", "tank: h2"} <= panels.courses("storage", "Missing hosts").keys()
    assert 0.0 < max(panels.courses("storage", "Rebuild")["tank"]) <= 1.0


def test_waits_are_shown_by_cause(panels: Panels) -> None:
    waits = panels.courses("availability", "Waits by cause")
    assert waits["fencing"][:3] == [0, 1, 0]
    assert waits["pool-blocked"][-1] > 0
    assert "datastore-full" not in waits


def test_a_lost_quorum_is_shown_as_in_the_status(panels: Panels) -> None:
    assert panels.courses("availability", "Management and quorum").keys() == {
        "management is down",
        *(f"{host} {what}" for host in ("h3", "h4") for what in ("has no quorum", "was reset")),
    }
    rows = panels.rows("datacenter", "Hosts", 310)
    states = {row["host"]: SHOWN_STATES[int(row["state"])][0] for row in rows}
    assert states == {"h1": "dead", "h2": "not responding", "h3": "no quorum", "h4": "no quorum"}
    for at_s, lost in ((45, 0), (150, 1), (265, 0)):
        shown = panels.replay.dashboard("datacenter", at_s)
        panel = shown.panel("VMs lost or frozen")
        (series,) = shown.series(panel, *panel["targets"])
        assert float(series["values"][0][1]) == lost


def test_an_alert_about_clients_names_their_vm(panels: Panels) -> None:
    alerts = {row["alert"]: row for row in panels.rows("datacenter", "Alerts", 100)}
    cause, symptom = alerts["FusionHostDown"], alerts["FusionClientsUnanswered"]
    assert (cause["role"], cause["about"]) == ("cause", "h1")
    assert (symptom["role"], symptom["about"]) == ("symptom", "on-h1")
    assert "h1" in symptom["outage trigger"].split()
    assert cause["place"] < symptom["place"]


def test_an_alert_that_has_ended_stays_below_those_that_fire(panels: Panels) -> None:
    alerts = {row["alert"]: row for row in panels.rows("datacenter", "Alerts", 270)}
    ended, firing = alerts["FusionVmDown"], alerts["FusionHostDown"]
    assert (ended["severity"], ended["about"]) == (0, "on-h1")
    assert "h1" in ended["outage trigger"].split()
    assert firing["severity"] > 0
    assert firing["place"] < ended["place"]


def test_a_restart_names_the_dead_host_and_the_new_one(panels: Panels) -> None:
    (row,) = panels.rows("availability", "HA restarts", 270)
    assert (row["VM"], row["lost on"], row["restarted on"]) == ("on-h1", "h1", "h2")


def test_a_migration_is_listed_and_marked_after_its_end(panels: Panels) -> None:
    (row,) = panels.rows("migrations", "Latest migrations", 100)
    assert row.items() >= {"VM": "on-h2", "destination": "h4", "outcome": "moved"}.items()
    (mark,) = panels.replay.dashboard("migrations", END_S).marks("Migration")
    assert mark["metric"]["vm_name"] == "on-h2"
    assert float(mark["values"][-1][0]) - panels.replay.zero_s == pytest.approx(
        100 - row["ago"], abs=5
    )


def test_the_error_budget_is_that_of_the_summary(panels: Panels) -> None:
    (row,) = panels.rows("datacenter", "Services and objectives", END_S)
    (shop,) = panels.outcome.services
    assert (row["error budget"], row["period (days)"]) == (2592, 30)
    assert row["error budget used"] == pytest.approx(shop.error_budget_used, rel=0.02)
    assert row["error budget used"] == pytest.approx(row["downtime"] / 2592)
