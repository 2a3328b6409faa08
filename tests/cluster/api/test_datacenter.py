"""Beginnings, time and the end of a datacenter, and what it leaves of the process around it."""

import asyncio
import gc
import json
import logging
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import numpy as np
import pytest
import structlog
import yaml

from cluster import (
    Closed,
    Datacenter,
    InvalidInput,
    NothingRuns,
    Refused,
    SimulationFailed,
    WaitTimeout,
)
from cluster.simulated.invariants import Violation, Watch
from tests.support.library_tour import HOST, VM

FILE = {
    "datacenter": "small",
    "hosts": [{"name": "cna-{}", "count": 3, **HOST}],
    "vms": [{"name": "web-{}", "count": 6, **VM}],
}


@pytest.fixture(autouse=True)
def own_home(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))


@pytest.fixture
def dc():
    with Datacenter.simulate(FILE) as started:
        yield started


def script(source=FILE, **options):
    with Datacenter.simulate(source, **options) as dc:
        dc.vms["web-1"].migrate()
        dc.run("20s")
        return dc.digest


def test_its_vms_run_when_it_returns(dc):
    assert [vm.state for vm in dc.vms] == ["running"] * 6
    assert (dc.name, dc.world, dc.seed) == ("small", "simulated", 1)


def test_a_dictionary_a_path_and_its_text_are_the_same_source(tmp_path):
    file = tmp_path / "small.yaml"
    file.write_text(yaml.safe_dump(FILE))
    with_numpy = {**FILE, "vms": ({**FILE["vms"][0], "count": np.int64(6)},)}
    assert script() == script(file) == script(str(file)) == script(with_numpy)


def test_the_digest_depends_on_the_seed_alone():
    assert script(seed=7) == script(seed=7) != script(seed=8)


@pytest.mark.parametrize(
    ("source", "options", "sentence"),
    [
        (7, {}, "source: 7 is not a path"),
        ("", {}, "source: '' is not a path"),
        ("hosts:\n  - name: a", {}, "source: pass the file's path"),
        ("dmeo", {}, "did you mean demo"),
        (Path("demo"), {}, "cannot be read"),
        ({"hosts": {1, 2}}, {}, "source: only strings, numbers, lists and dictionaries"),
        ({**FILE, "host": []}, {}, "did you mean hosts"),
        (FILE, {"seed": -1}, "seed: -1 is not a whole number"),
        (FILE, {"seed": True}, "seed: True is not a whole number"),
        (FILE, {"name": "\ud800"}, "not valid Unicode"),
        (FILE, {"name": "a/b"}, "datacenter: "),
        (FILE, {"policy": "missing.py:Mine"}, "missing.py"),
    ],
)
@pytest.mark.parametrize("begin", [Datacenter.simulate, Datacenter.launch])
def test_a_wrong_beginning_is_refused_before_anything_starts(begin, source, options, sentence):
    threads = threading.active_count()
    with pytest.raises(InvalidInput, match=sentence):
        begin(source, **options)
    assert threading.active_count() == threads


def test_connect_needs_a_running_datacenter():
    with pytest.raises(NothingRuns):
        Datacenter.connect("shop")


@pytest.mark.parametrize("duration", ["90s", 90, 90.0, timedelta(seconds=90), np.float32(90)])
def test_time_passes_as_long_as_asked(dc, duration):
    began = dc.now
    dc.run(duration)
    assert dc.now == began + 90


@pytest.mark.parametrize("duration", ["5GiB", -1, float("nan"), float("inf"), None, True, [5]])
def test_a_wrong_duration_changes_nothing(dc, duration):
    before = dc.now, dc.digest
    with pytest.raises(InvalidInput, match=r"^duration: "):
        dc.run(duration)
    assert (dc.now, dc.digest) == before


def test_reading_changes_neither_time_nor_digest(dc):
    before = dc.now, dc.digest
    read = [each.to_dict() for each in (*dc.vms, *dc.hosts, *dc.tasks)]
    assert read and repr(dc) and dc._repr_html_()
    assert (dc.now, dc.digest) == before


def test_wait_until_returns_the_time_that_has_passed(dc):
    until = dc.now + 12
    assert dc.wait_until(lambda: True) == 0
    assert dc.wait_until(lambda: dc.now >= until, every="5s") == 15


def test_wait_until_says_what_it_has_seen_last(dc):
    vm, began = dc.vms["web-1"], dc.now
    with pytest.raises(WaitTimeout, match=r"not true after 3s: web-1.state was running$"):
        dc.wait_until(lambda: vm.state == "stopped", timeout="3s")
    assert dc.now == pytest.approx(began + 3)


def test_wait_until_needs_a_function(dc):
    with pytest.raises(InvalidInput, match="pass a function"):
        dc.wait_until(dc.vms["web-1"].state == "running")


def test_a_closed_datacenter_refuses_everything(dc, tmp_path):
    vm = dc.vms["web-1"]
    dc.close()
    dc.close()
    for use in (lambda: vm.state, vm.migrate, lambda: dc.run(1), lambda: dc.write_run(tmp_path)):
        with pytest.raises(Closed, match="small was closed"):
            use()
    assert repr(dc) == "<Datacenter small, simulated, closed>"


def test_its_record_is_replayed_with_the_same_digest(dc, tmp_path, fusion):
    dc.vms["web-1"].migrate()
    dc.run(3.3)
    dc.write_run(tmp_path / "run")
    assert json.loads((tmp_path / "run/manifest.json").read_text())["digest"] == dc.digest
    assert fusion("replay", str(tmp_path / "run")).code == 0
    with pytest.raises(Refused, match="not empty"):
        dc.write_run(tmp_path / "run")


def test_the_map_has_hosts_and_vms(dc):
    page = dc._repr_html_()
    assert "6 of 6 VMs running" in page
    assert page.index(dc.vms["web-1"].host) < page.index("web-1")


@pytest.mark.planted
def test_an_exception_in_the_world_is_raised_by_the_call_that_advances_time():
    with Datacenter.simulate(FILE) as dc:
        dc._driver.world.loop.call_later(2, lambda: 1 / 0)
        dc.run(1)
        with pytest.raises(SimulationFailed, match="ZeroDivisionError"):
            dc.run(5)


@pytest.mark.planted
def test_a_violation_at_the_end_is_raised_by_the_end_of_the_block(monkeypatch):
    dc = Datacenter.simulate(FILE)
    found = Violation("planted", 1.0, (), "a VM is lost")
    monkeypatch.setattr(Watch, "finish", lambda *_, **__: dc._driver._violations.append(found))
    with pytest.raises(SimulationFailed, match="a VM is lost"), dc:
        pass
    assert dc.closed


def test_it_runs_inside_an_event_loop():
    async def main():
        loop, digest = asyncio.get_running_loop(), script()
        await asyncio.sleep(0)
        assert asyncio.get_running_loop() is loop
        return digest

    assert asyncio.run(main()) == script()


def test_several_run_at_once_and_in_threads(dc):
    with ThreadPoolExecutor(3) as pool:
        digests = set(pool.map(lambda _: script(), range(3)))
    dc.vms["web-1"].migrate()
    dc.run("20s")
    assert digests == {dc.digest}


def test_it_leaves_the_process_as_it_was(capfd, caplog, tmp_path):
    def settings():
        root = logging.getLogger()
        logs = structlog.is_configured(), structlog.get_config(), root.level, [*root.handlers]
        return logs, time.time, time.monotonic, gc.isenabled(), threading.active_count()

    caplog.set_level(logging.DEBUG)
    before = settings()
    with Datacenter.simulate(FILE) as dc:
        dc.vms["web-1"].migrate()
        dc.write_run(tmp_path / "run")
        assert settings() == before
    assert settings() == before
    assert (*capfd.readouterr(), caplog.text) == ("", "", "")


def python(code):
    done = subprocess.run(
        [sys.executable, "-X", "dev", "-c", code], capture_output=True, text=True, check=False
    )
    return done.returncode, done.stdout, done.stderr


def test_one_that_stays_open_is_closed_silently_at_the_exit():
    code = f"from cluster import Datacenter; Datacenter.simulate({FILE}).vms['web-1'].migrate()"
    assert python(code) == (0, "", "")


def test_the_package_and_the_plugin_import_nothing():
    code = (
        "import sys, pytest; before = set(sys.modules); import pytest_fusion;"
        "print(*set(sys.modules) - before); before = set(sys.modules);"
        "from cluster import api; print(*sorted(set(sys.modules) - before))"
    )
    assert python(code) == (0, "pytest_fusion\ncluster cluster.api\n", "")
