"""``fusion status`` and a state history have the same recent outages, for the same time."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.state_history import HistoryObserver
from cluster.tools.console.catalog import read
from fusion.chaos.faults.kinds import FaultKind
from fusion.health.recent_outages import RECENT_S
from tests.released.interfaces import fusion
from tests.support.experiments.one_fault import datacenter_for
from tests.support.plugins.seeded_tests import at_night

FILE = datacenter_for(FaultKind.ARRAY_CRASH)


@pytest.fixture
def file() -> dict[str, Any]:
    return FILE


@pytest.fixture
def dc(
    file: dict[str, Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Datacenter]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    with Datacenter.simulate(file, seed=1) as datacenter:
        datacenter.run(5)
        yield datacenter


def flap_three_times(dc: Datacenter) -> None:
    with dc.fault("flapping", "san-1", down="4s", up="6s"):
        dc.run(28)
    dc.run(5)


def whole_run(dc: Datacenter, folder: Path) -> Path:
    dc.write_run(folder)
    return folder


def health_rows(folder: Path) -> list[dict[str, Any]]:
    rows = read(folder).document["tables"]["health"].values()
    return sorted(rows, key=lambda row: row["began"])


def assert_both_have(count: int, dc: Datacenter, folder: Path) -> None:
    (shop,) = dc.status().recent_outages
    assert (shop.service, shop.count, shop.period_s) == ("shop", count, RECENT_S)
    assert shop.lost_s == pytest.approx(dc.services["shop"].lost_s, abs=0.01)
    ((heading, *times_s),) = health_rows(folder)[-1]["recent_outages"]
    assert heading.startswith(f"shop had {count} outage")
    assert times_s == pytest.approx([shop.lost_s, shop.last_ended_s], abs=0.01)


def test_a_launch_is_no_outage(dc: Datacenter, tmp_path: Path) -> None:
    assert not dc.status().recent_outages
    assert not any(row["recent_outages"] for row in health_rows(whole_run(dc, tmp_path / "run")))


def test_status_has_a_line_below_its_verdict(dc: Datacenter, tmp_path: Path) -> None:
    flap_three_times(dc)
    assert_both_have(3, dc, whole_run(dc, tmp_path / "run"))
    dc.time.pause()
    dc.serve_commands()
    code, text, *_ = fusion("status")
    line = r"  shop had 3 outages in the last 10 min: \d+s of downtime, last down \d+s ago"
    assert code == 0
    assert re.search(rf"^health: ok · All is well\n{line}$", text, re.MULTILINE), text


@pytest.mark.parametrize(
    "file", [FILE | {"clients": []}, *at_night(FILE)], ids=["without clients", "with clients"]
)
def test_an_outage_counts_from_its_end_until_it_expires(dc: Datacenter, tmp_path: Path) -> None:
    with dc.fault("array_crash", "san-1"):
        dc.run(6)
        assert dc.services["shop"].state == "down"
        assert not dc.status().recent_outages
    dc.run(20)
    (shop,) = dc.status().recent_outages
    expires_s = shop.last_ended_s + RECENT_S
    dc.run(expires_s - 2 - dc.status().now_s)
    (clipped,) = dc.status().recent_outages
    assert (clipped.count, clipped.lost_s) == (1, pytest.approx(2, abs=0.1))
    ((_, lost_s, _, rate),) = health_rows(whole_run(dc, tmp_path / "before"))[-1]["recent_outages"]
    assert lost_s - rate * dc.status().now_s == pytest.approx(clipped.lost_s, abs=0.01)
    dc.run(4)
    assert not dc.status().recent_outages
    assert not health_rows(whole_run(dc, tmp_path / "after"))[-1]["recent_outages"]


def test_they_outlast_a_vrm_restart(dc: Datacenter, tmp_path: Path) -> None:
    flap_three_times(dc)
    with dc.fault("vrm_crash"):
        dc.run(4)
    dc.run(10)
    assert_both_have(3, dc, whole_run(dc, tmp_path / "run"))


def record_for(dc: Datacenter, seconds: int, folder: Path) -> Path:
    """Record from now on, as a console does that has just started."""
    world = dc._driver.world
    folder.mkdir()
    with HistoryObserver(folder, RunRequest(world.datacenter, seconds)) as observer:
        for _ in range(seconds):
            dc.run(1)
            observer.observe(world)
    return folder


def test_a_console_that_starts_later_counts_each_outage_once(
    dc: Datacenter, tmp_path: Path
) -> None:
    with dc.fault("flapping", "san-1", down="4s", up="6s"):
        dc.run(13)
        assert dc.services["shop"].state == "down"
        folder = record_for(dc, 15, tmp_path / "run")
        assert_both_have(3, dc, folder)


def test_they_outlast_a_resume_and_add_up(dc: Datacenter, tmp_path: Path) -> None:
    flap_three_times(dc)
    dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as resumed:
        assert_both_have(3, resumed, record_for(resumed, 3, tmp_path / "resumed"))
        resumed.fault("flapping", "san-1", down="4s", up="6s")
        assert_both_have(4, resumed, record_for(resumed, 8, tmp_path / "later"))


def test_a_resume_ends_an_outage(dc: Datacenter, tmp_path: Path) -> None:
    dc.fault("array_crash", "san-1")
    dc.run(8)
    dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as resumed:
        assert_both_have(1, resumed, record_for(resumed, 3, tmp_path / "resumed"))
