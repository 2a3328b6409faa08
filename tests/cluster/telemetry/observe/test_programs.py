"""Detection and start of Prometheus and Grafana, and their absence."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest

from cluster.live.launch.observers import environment_of, start_program, wait_until_listening
from cluster.live.run import ports, processes, run_state
from cluster.telemetry.observe import grafana_plugin, programs
from cluster.telemetry.observe.grafana import dashboards_yaml
from cluster.telemetry.observe.programs import Program
from fusion.errors import Refused
from tests.cluster.cli.test_up import Launch, home, launch
from tests.support.commands.cli_output import Fusion

__all__ = ["home", "launch"]  # fixtures


def grafana_of(machine: Path) -> Program:
    return programs.grafana(machine / "run", 17091, machine / "added")


def executable(file: Path, script: str = "") -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"#!/bin/sh\n{script}", encoding="utf-8")
    file.chmod(0o755)
    return file


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Give a folder in which alone programs are found."""
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setattr(programs, "_MORE_FOLDERS", ())
    monkeypatch.setattr(grafana_plugin, "_USUAL_PREFIXES", ())
    return tmp_path


def test_what_is_not_there_is_not_started(machine: Path) -> None:
    with pytest.raises(Refused, match="prometheus is not installed"):
        programs.prometheus(machine, 17090)
    assert not any(programs.is_here(name) for name in programs.NAMES)


def test_prometheus_listens_on_loopback_and_stores_with_the_run(machine: Path) -> None:
    server = executable(machine / "bin" / "prometheus")
    program = programs.prometheus(machine / "run", 17090)
    assert program.url == "http://127.0.0.1:17090"
    assert program.command == (
        str(server),
        f"--config.file={machine}/run/prometheus.yml",
        "--web.listen-address=127.0.0.1:17090",
        f"--storage.tsdb.path={machine}/run/prometheus-data",
        "--storage.tsdb.retention.size=1GB",
    )


@pytest.mark.parametrize(
    ("server", "defaults", "command"),
    [
        ("bin/grafana", "conf/defaults.ini", ["server"]),
        ("bin/grafana", "share/grafana/conf/defaults.ini", ["server"]),
        ("bin/grafana-server", "conf/defaults.ini", []),
    ],
)
def test_grafana_is_found_with_its_home(
    machine: Path, server: str, defaults: str, command: list[str]
) -> None:
    executable(machine / server)
    executable(machine / defaults)
    program = grafana_of(machine)
    home = (machine / defaults).parent.parent
    options = ["--homepath", str(home), "--config", f"{machine}/run/grafana/grafana.ini"]
    assert program.command == (str(machine / server), *command, *options)
    assert program.environment["GF_SERVER_HTTP_ADDR"] == "127.0.0.1"
    assert program.environment["GF_SERVER_HTTP_PORT"] == "17091"
    assert program.environment["GF_PLUGINS_PUBLIC_KEY_RETRIEVAL_DISABLED"] == "true"
    for name in ("DATA", "LOGS", "PLUGINS", "PROVISIONING"):
        assert program.environment[f"GF_PATHS_{name}"].startswith(f"{machine}/run/")


#: As packages put it on the path: ``grafana server`` with the machine's configuration.
WRAPPER = """\
HOME_OF_IT={home}
command=$1; shift
exec "{program}" "$command" --homepath=$HOME_OF_IT --config=/etc/grafana/grafana.ini "$@"
"""


@pytest.mark.parametrize("place", ["share/grafana/bin/grafana", "libexec/grafana/grafana"])
@pytest.mark.parametrize("known", [True, False], ids=["where packages have it", "elsewhere"])
def test_grafana_from_a_package_reads_no_settings_of_the_machine(
    machine: Path, monkeypatch: pytest.MonkeyPatch, place: str, known: bool
) -> None:
    home = machine / "share" / "grafana"
    executable(home / "conf" / "defaults.ini")
    server = executable(machine / place, 'echo "$@"\n')
    wrapper = machine / "bin" / "grafana"
    executable(wrapper, WRAPPER.format(home=home, program=server))
    packaged = (home, machine / "libexec" / "grafana") if known else ()
    monkeypatch.setattr(programs, "_PACKAGED", packaged)
    program = grafana_of(machine)
    assert program.command[0] == str(server if known else wrapper)
    said = subprocess.run(program.command, capture_output=True, text=True, check=True).stdout
    # Of an option that is given twice the last one counts.
    assert said.split()[-4:] == [
        *("--homepath", str(home)),
        *("--config", f"{machine}/run/grafana/grafana.ini"),
    ]
    assert ("/etc/grafana" in said) == (not known)


@pytest.mark.parametrize("moved", [True, False])
def test_grafana_finds_the_plugins_that_it_came_with(
    machine: Path, monkeypatch: pytest.MonkeyPatch, moved: bool
) -> None:
    executable(machine / "bin" / "grafana")
    executable(machine / "conf" / "defaults.ini")
    elsewhere = machine / "var" / "plugins-bundled"
    monkeypatch.setattr(programs, "_MOVED_PLUGINS", elsewhere)
    (machine / "data" / "plugins-bundled").mkdir(parents=True)  # an empty folder does not count
    for folder in (elsewhere, *(() if moved else (machine / "data" / "plugins-bundled",))):
        (folder / "prometheus").mkdir(parents=True)
    program = grafana_of(machine)
    told = program.environment.get("GF_PATHS_BUNDLED_PLUGINS")
    assert told == (str(elsewhere) if moved else None)


@pytest.mark.parametrize(
    "folder",
    [
        "added",
        "chosen",
        "brew/var/lib/grafana/plugins",
        "brew/Cellar/grafana/13.2.1/share/grafana/data/plugins",
    ],
)
def test_grafana_gets_a_folder_of_plugins_only_if_that_has_the_one_for_prometheus(
    machine: Path, monkeypatch: pytest.MonkeyPatch, folder: str
) -> None:
    keg = machine / "brew/Cellar/grafana/13.2.1"
    executable(keg / "share/grafana/conf/defaults.ini")
    (machine / "bin").mkdir()
    (machine / "bin/grafana").symlink_to(executable(keg / "bin/grafana"))
    monkeypatch.setenv("GF_PATHS_PLUGINS", str(machine / "chosen"))
    (machine / folder / "another").mkdir(parents=True)
    without = environment_of(grafana_of(machine))
    assert without["GF_PATHS_PLUGINS"] == str(machine / "run/grafana/plugins")
    (machine / folder / "prometheus").mkdir()
    with_plugin = environment_of(grafana_of(machine))
    assert with_plugin == without | {"GF_PATHS_PLUGINS": str(machine / folder)}


def test_a_program_that_may_only_be_executed_is_started(machine: Path) -> None:
    server = machine / "bin" / "grafana"
    executable(server).chmod(0o111)
    program = grafana_of(machine)
    assert program.command[0] == str(server)


def run_python(code: str, port: int) -> Program:
    return Program("prometheus", (sys.executable, "-c", code), port)


def test_a_program_that_ends_by_itself_does_not_answer(tmp_path: Path) -> None:
    port = ports.choose(["prometheus"], None)["prometheus"]
    program = run_python("import sys; print('no'); sys.stdin.read(); raise SystemExit(1)", port)
    process = start_program(program, tmp_path / "prometheus.log")
    assert not asyncio.run(wait_until_listening(program, process))
    assert (tmp_path / "prometheus.log").read_text() == "no\n"


def test_a_program_answers_once_it_listens(tmp_path: Path) -> None:
    port = ports.choose(["prometheus"], None)["prometheus"]
    code = f"import http.server as h; h.test(h.SimpleHTTPRequestHandler, port={port}, bind='127.0.0.1')"  # noqa: E501
    program = run_python(code, port)
    process = start_program(program, tmp_path / "prometheus.log")
    try:
        assert asyncio.run(wait_until_listening(program, process))
    finally:
        processes.stop(process, 5.0)


def test_up_says_how_to_get_what_is_absent_and_goes_on(
    launch: Launch, fusion: Fusion, machine: Path
) -> None:
    said = fusion("up", "--detach", "--observe", "--json")
    try:
        assert said.code == 0
        assert said.document["grafana_url"] is None
        assert "prometheus is not installed: install the package 'prometheus'" in said.err
        assert "grafana is not installed: install the package 'grafana'" in said.err
    finally:
        processes.stop(run_state.find("demo").launcher, 5.0)


def test_up_says_where_the_log_of_one_is_that_does_not_answer(
    launch: Launch, fusion: Fusion, machine: Path
) -> None:
    executable(machine / "bin" / "prometheus")
    said = fusion("up", "--detach", "--observe")
    try:
        assert said.code == 0
        assert "prometheus is not responding; see " in said.err
        assert "/run-1/logs/prometheus.log" in said.err
    finally:
        processes.stop(run_state.find("demo").launcher, 5.0)


def test_up_says_where_they_are(
    launch: Launch, fusion: Fusion, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CLI_OBSERVERS", "http://127.0.0.1:17090")
    said = fusion("up", "--detach", "--observe")
    try:
        assert "  Prometheus   http://127.0.0.1:17090\n" in said.out
        assert "prometheus --config.file" not in said.out
        assert "prometheus is not installed" not in said.err
    finally:
        processes.stop(run_state.find("demo").launcher, 5.0)


def test_grafana_has_no_administrator_and_none_of_the_users_settings(machine, monkeypatch) -> None:
    executable(machine / "bin/grafana")
    monkeypatch.setenv("GF_DATABASE_URL", "postgres://production")
    found = environment_of(grafana_of(machine))
    assert "GF_DATABASE_URL" not in found
    assert (found["GF_AUTH_BASIC_ENABLED"], found["GF_AUTH_DISABLE_LOGIN_FORM"]) == (
        "false",
        "true",
    )


def test_a_dollar_sign_in_the_path_of_dashboards_is_no_variable() -> None:
    assert "path: /a/$$HOME\n" in dashboards_yaml(Path("/a/$HOME"))
