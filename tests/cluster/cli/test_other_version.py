"""Commands for a datacenter that another version launched."""

from __future__ import annotations

import asyncio
import json
import tomllib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import grpc
import pytest

from cluster.cli.completion.sources import names_of
from cluster.files.datacenter import load
from cluster.live.run.run_state import RecordedProcess, RunState, find_any_version, running
from cluster.live.run.saved_datacenter import load_datacenter, save_datacenter
from cluster.live.time_control import TimeControl
from cluster.runtime.parties import BMC
from cluster.runtime.version import VERSION
from fusion.errors import Refused
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

REMEDY = "shut it down with 'fusion down -d demo', and launch it again"


def rewrite(run: RunState, version: str | None) -> RunState:
    """Record ``run`` with another ``version``, or with none."""
    run.save()
    tree = json.loads(run.file.read_text())
    del tree["version"]
    run.file.write_text(json.dumps(tree | ({"version": version} if version else {})))
    return find_any_version("demo")


@pytest.fixture(params=[None, "99.0.0"])
def other(request, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[RunState]:
    """Return a run of another version, whose launcher lacks today's services."""
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / "demo" / "run-20260101-000000-1"
    (folder / "logs").mkdir(parents=True)
    save_datacenter(load("demo"), folder)
    launcher = grpc.server(ThreadPoolExecutor(1))
    address = f"127.0.0.1:{launcher.add_insecure_port('127.0.0.1:0')}"
    launcher.start()
    with ServedVrm() as vrm:
        run = a_run("demo", vrm.port, folder)
        yield rewrite(replace(run, addresses={**run.addresses, BMC: address}), request.param)
    launcher.stop(None).wait()


def test_the_version_is_that_of_the_package() -> None:
    text = (Path(__file__).parents[3] / "pyproject.toml").read_text("utf-8")
    assert tomllib.loads(text)["project"]["version"] == VERSION


@pytest.mark.parametrize(
    "command",
    [
        "status",
        "vm list",
        "chaos inject slow_host cna-03 --percent 50 --for 2s",
        "chaos run one-host-of-eight-dies --world live --datacenter demo",
    ],
)
def test_commands_are_refused_with_the_remedy(command: str, other: RunState, fusion: Fusion):
    answer = fusion(*command.split())
    assert (answer.code, answer.out) == (2, "")
    assert "datacenter demo was launched by another version" in answer.err
    assert REMEDY in " ".join(answer.err.split())


def test_completion_and_hints_do_without_it(other: RunState, fusion: Fusion) -> None:
    assert list(names_of(["vms"], None, "")) == []
    assert "/run-*/logs" in fusion("logs").err


def test_it_can_be_shut_down(other: RunState, fusion: Fusion) -> None:
    replace(other, launcher=RecordedProcess(other.launcher.pid, "another time", "launcher")).save()
    assert (fusion("down").code, running()) == (0, [])


def test_it_can_be_collected_though_a_service_is_missing(other: RunState, fusion: Fusion) -> None:
    assert fusion("collect").code == 0
    (missing,) = Path().glob("*/missing.md")
    assert f"{BMC} - responded with an error" in missing.read_text("utf-8")


def test_a_launcher_without_holds_refuses_them(other: RunState) -> None:
    """``down --keep`` then pauses time instead."""

    async def hold() -> None:
        async with TimeControl(other).held():
            pass

    with pytest.raises(Refused, match=REMEDY):
        asyncio.run(hold())


def test_fields_of_a_later_version_are_refused_with_the_remedy(other: RunState) -> None:
    file = Path(other.folder) / "datacenter.json"
    file.write_text(json.dumps({**json.loads(file.read_text()), "colour": "red"}))
    with pytest.raises(Refused, match=f"another version of fusion.*{REMEDY}"):
        load_datacenter(Path(other.folder))
