"""``fusion up --world simulated``: one process, its time, its sites and all its ends."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter
from cluster.cli.main import run
from cluster.live.run import processes
from cluster.live.run.run_state import find, running
from tests.support.launches.live_launch import becomes, datacenter_file, eventually
from tests.support.monitoring.alarm_receivers import web_server

pytestmark = pytest.mark.live

Told = Callable[..., Any]
COMMAND = (sys.executable, "-c", "from cluster.cli.entry import main; main()")
UP = "up --world simulated --detach"


@pytest.fixture
def told(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Iterator[Told]:
    """Give a function that returns the document of a command, or its error."""

    def command(words: str, code: int = 0) -> Any:
        found, said = run([*words.split(), "--json"]), capsys.readouterr()
        assert found == code, said.err
        return json.loads(said.out) if code == 0 else said.err

    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    yield command
    command("down --if-running")


def states(told: Told) -> dict[str, str]:
    return {vm["name"]: vm["state"] for vm in told("vm list")["vms"]}


def test_it_is_kept_through_every_kind_of_end(told: Told, tmp_path: Path) -> None:
    pairs = (
        "vrm: {standby: true}",
        "storage: {standby: true}",
        "clients: [{vms: web-01, every: 1s}]",
    )
    assert (
        told(f"{UP} --speed 20 {datacenter_file(tmp_path, 'shop', *pairs)}")["world"] == "simulated"
    )
    assert [each.what for each in processes.processes_of(find())] == ["console"]
    told("vm stop web-02")
    told("state save first")
    told("vrm switch")
    told("vm stop web-03")
    os.kill(find().launcher.pid, signal.SIGKILL)
    becomes(lambda: processes.alive(find().launcher), False)
    assert "was killed" in told("status", code=2)

    told(f"{UP} --resume")
    assert states(told) == {"web-01": "running", "web-02": "stopped", "web-03": "stopped"}
    assert [each["lost"] for each in told("client list --verify")["clients"]] == [0]
    assert told("time")["speed"] == 20
    told("vm start web-02")
    last = find()
    assert not last.failures
    with Datacenter.simulate(told("down --keep")["kept"]) as dc:
        assert dc.vms["web-02"].state == "running"
        dc.vms["web-01"].stop()
        dc.save_state("of-the-library")
    assert (running(), processes.processes_of(last)) == ([], [])

    told(f"{UP} --resume --state of-the-library")
    assert states(told) == {"web-01": "stopped", "web-02": "running", "web-03": "stopped"}


HOLD = """
import asyncio
from cluster.live.run.run_state import find
from cluster.live.time_control import TimeControl

async def hold():
    async with TimeControl(find()).held():
        print(flush=True)
        await asyncio.Event().wait()

asyncio.run(hold())
"""


def test_the_hold_of_a_killed_command_ends(told: Told, tmp_path: Path) -> None:
    told(f"{UP} {datacenter_file(tmp_path, 'shop')}")
    with subprocess.Popen([sys.executable, "-c", HOLD], stdout=subprocess.PIPE) as command:
        command.stdout.readline()
        told("state save beside")
        assert told("time")["paused"]
        command.kill()
    becomes(lambda: told("time")["paused"], False)


def test_a_fresh_launch_leaves_the_kept_state_whole(told: Told, tmp_path: Path) -> None:
    file = datacenter_file(tmp_path, "shop")
    for resume, expected in (("", 1), ("--resume", 1), ("", 2)):
        told(f"{UP} {file} {resume}")
        told("down --keep")
        assert len(told("state list")["states"]) == expected


def test_time_advances_until_ctrl_c_and_alarms_are_sent(told: Told, tmp_path: Path) -> None:
    with web_server() as receiver:
        file = datacenter_file(tmp_path, "shop", f"alarms: {{webhooks: ['{receiver.url}']}}")
        told(f"{UP} {file}")
        before_s = told("time pause")["now_s"]
        told("chaos inject host_crash cna-02")
        assert told("time advance 2m")["now_s"] == pytest.approx(before_s + 120, abs=0.1)
        assert told("host show cna-02")["state"] == "faulty"
        eventually("the alarm of the host", lambda: "cna-02" in str(receiver.documents.queue))

    before_s = told("time")["now_s"]
    with subprocess.Popen([*COMMAND, "time", "advance", "300d"], stderr=subprocess.PIPE) as command:
        becomes(lambda: told("time")["now_s"] > before_s + 10, True)
        assert len(states(told)) == 3
        command.send_signal(signal.SIGINT)
        assert command.wait(60) == 130
    becomes(lambda: told("time")["now_s"] == told("time advance 0s")["now_s"], True)
    assert "DURATION" in told("time advance soon", code=2)
    assert "is simulated" in told("chaos run one-host-of-eight-dies --world live -d shop", code=2)


def test_both_sites_are_one_process(told: Told, tmp_path: Path) -> None:
    lines = "second_site: {name: lyon}", "site_groups: [{name: shop, vms: web-*, every: 10s}]"
    told(f"{UP} --speed 20 {datacenter_file(tmp_path, 'paris', *lines, hosts=2)}")
    assert find("lyon").launcher == find("paris").launcher
    becomes(lambda: told("site status")["groups"][0]["state"], "protected")
    told("site fail-over shop")
    assert [vm["state"] for vm in told("vm list -d lyon")["vms"]] == ["running"] * 2
    assert "second site" in told("state save now", code=2)
    told("down lyon")
    assert running() == []


@pytest.mark.parametrize("option", ["--netns", "--ray-address auto", "--second-site"])
def test_options_for_processes_are_refused(told: Told, tmp_path: Path, option: str) -> None:
    assert f"{option.partition(' ')[0]}: a simulated datacenter" in told(f"{UP} {option}", code=2)
    assert not (tmp_path / "home" / "demo").exists()
