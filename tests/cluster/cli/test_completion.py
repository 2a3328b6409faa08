"""Completion: its candidates, what a Tab imports, and real shells."""

from __future__ import annotations

import os
import re
import select
import shlex
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from cluster.api.worlds import quick_names
from cluster.cli.command_table import TABLE
from cluster.cli.completion.answer import answer
from cluster.cli.completion.sources import LOCAL
from cluster.rpc.v1 import vrm_pb2 as vrm
from scripts import write_completion_table
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import FakeVrm, ServedVrm, a_run

ENTRY = "from cluster.cli.entry import main; main()"
PATIENCE_S = 60.0

#: Name that would create a file if a shell evaluated it.
ODD = "odd $(touch made) `touch made`; 'a\":b\\c"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME", "ZDOTDIR"):
        monkeypatch.delenv(name, raising=False)
    return tmp_path


@pytest.fixture
def served(home: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    async def states(*_: Any) -> vrm.States:
        return vrm.States(host=["cna-01", "cna-02"], vm=["web-01", "web-02", "db", "bad\nname"])

    monkeypatch.setattr(FakeVrm, "GetStates", states)
    monkeypatch.setattr(quick_names, "PATIENCE_S", PATIENCE_S)
    with ServedVrm() as server:
        a_run("demo", server.port, home / "run-1")
        yield


def tab(line: str) -> str:
    """Return the kind of paths and the words for a line, whose cursor is at ^ or at its end."""
    before = f"fusion {line.partition('^')[0]}"
    lines = answer("fish", before, f"fusion {line.replace('^', '')}")
    return " ".join(each.partition("\t")[0] for each in lines).removeprefix("none").strip()


def test_the_table_is_up_to_date() -> None:
    written = TABLE.read_text(encoding="utf-8")
    assert written == write_completion_table.table(), "run scripts/write_completion_table.py"


def test_every_source_of_the_table_exists() -> None:
    named = set(re.findall(r'"<([\w-]+)>"', TABLE.read_text(encoding="utf-8")))
    others = {"files", "folders", "faults", "targets", "vrm-nodes", "array-nodes"}
    assert named == {*LOCAL, *quick_names.LISTINGS, *others}


@pytest.mark.parametrize("listing", quick_names.LISTINGS.values(), ids=list(quick_names.LISTINGS))
def test_every_listing_fits_its_messages(listing: quick_names.Listing) -> None:
    proto, service, name = listing.call.split(".")
    messages = import_module(f"cluster.rpc.v1.{proto}_pb2")
    method = messages.DESCRIPTOR.services_by_name[service].methods_by_name[name]
    getattr(messages, method.input_type.name)(**listing.request("owner"))
    rows = getattr(getattr(messages, method.output_type.name)(), listing.rows)
    assert isinstance(listing.name("" if listing.name is str else rows.add()), str)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("st", "status study state"),
        ("help vm mi", "migrate"),
        ("host maintenance ", "enter exit roll list"),
        ("time -d demo p", "pause"),
        ("vm migrate web-01 --d", "--dry-run --datacenter --downtime"),
        ("vm migrate web-01 --compression ", "none lz4 zstd"),
        ("vm migrate --compression=z", "--compression=zstd"),
        ("vm clone a b --no-s", "--no-start"),
        ("status ", "--watch --datacenter --json --help"),
        ("sim two-", "files two-rooms two-sites two-vrms"),
        ("sim --for 1m --log 'two-v", "files two-vrms"),
        ("sim demo --for ", ""),
        ("sim demo --out ", "folders"),
        ("sim demo --faults ", "random aimed none"),
        ("chaos run one-host-of-eight-d", "files one-host-of-eight-dies"),
        ("chaos inject host_c", "host_crash"),
        ("chaos inject slow_link --plane s", "storage service"),
        ("observe ", "folders show write"),
        ("observe runs/a --j", "--json"),
        ("docs tutori", "tutorial"),
        ("example best_f", "best_fit.py"),
        ("exec -- ls -", "files"),
        ("--show-completion ", "bash zsh fish"),
        ("nonsense ", ""),
        ("vm start ", ""),
    ],
)
def test_words_without_a_datacenter(line: str, expected: str) -> None:
    assert tab(line) == expected


@pytest.mark.usefixtures("served")
@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("vm start ", "web-01 web-02 db"),
        ("vm start web-01 w", "web-02"),
        ("vm migrate db --to ", "cna-01 cna-02"),
        ("vm list -c p", "production"),
        ("host maintenance enter cna-01 ", "cna-02"),
        ("chaos inject host_crash ", "cna-01 cna-02"),
        ("chaos inject guest_hang d", "db"),
        ("chaos inject vrm_hang ", ""),
        ("down ", "demo"),
        ("vm create ", ""),
        ("host add ", ""),
        ("template delete ", ""),  # this VRM has no such service
    ],
)
def test_names_of_the_running_datacenter(line: str, expected: str) -> None:
    assert tab(line) == expected


@pytest.mark.usefixtures("served")
def test_the_option_chooses_the_datacenter(home: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as closed:
        a_run("other", closed.getsockname()[1], home / "run-2")
    assert tab("vm show -d ") == "demo other"
    assert tab("vm show d") == tab("vm show -d other d") == tab("vm show -d nowhere d") == ""
    for line in ("-d demo d", "-ddemo d", "--datacenter=demo d", "d^ -d demo", "--json ^ -d demo"):
        assert tab(f"vm show {line}").endswith("db"), line


def test_a_vrm_that_hangs_is_given_up(home: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        a_run("demo", silent.getsockname()[1], home / "run-1")
        assert tab("vm start ") == ""


def test_bash_gets_only_the_end_that_it_replaces() -> None:
    line = "fusion vm stop --mode=f"
    assert answer("bash", line, line, "f") == ["none", "force"]


def imported(*lines: str) -> set[str]:
    """Return the modules that Tabs at the end of ``lines`` import."""
    found = set()
    for line in (f"fusion {each}" for each in lines):
        command = [sys.executable, "-v", "-c", ENTRY, "__complete", "zsh", line, line]
        done = subprocess.run(command, capture_output=True, timeout=PATIENCE_S, check=True)
        assert done.stdout, line
        found |= set(re.findall(r"^import '([\w.]+)'", done.stderr.decode(), re.MULTILINE))
    return found


HEAVY = {"typer", "rich", "yaml", "numpy", "pydantic", "structlog", "ray", "fusion.spec"}


def test_a_tab_imports_no_command() -> None:
    lines = ("", "sim ", "chaos inject ", "docs ", "example ", "vm show ")
    assert imported(*lines) & {*HEAVY, "cluster.cli.main", "grpc", "asyncio"} == set()


@pytest.mark.usefixtures("served")
def test_names_need_only_grpc_and_their_messages() -> None:
    found = imported("vm start ", "net port show ")
    assert "grpc" in found
    assert found & {*HEAVY, "cluster.api.connection", "cluster.rpc.convert"} == set()


def test_installing_twice_adds_one_line(fusion: Fusion, home: Path) -> None:
    (home / ".bashrc").write_bytes(b"alias caf\xe9=true")
    for _ in range(2):
        assert fusion("--install-completion", "bash").code == 0
    first, added = (home / ".bashrc").read_bytes().splitlines()
    assert first == b"alias caf\xe9=true"
    file = Path(shlex.split(added.decode())[3])
    assert file.read_text() == fusion("--show-completion", "bash").out


def test_the_shell_is_found_or_asked_for(fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "getppid", os.getpid)  # a parent that is no shell
    monkeypatch.setenv("SHELL", "/usr/bin/fish")
    assert fusion("--show-completion").out == fusion("--show-completion", "fish").out
    monkeypatch.setenv("SHELL", "/bin/tcsh")
    said = fusion("--install-completion")
    assert said.code == 2
    assert "'tcsh' is not one of 'bash', 'zsh', 'fish'" in said.err


def type_into(shell: str, keys: str, home: Path) -> None:
    """Type ``keys`` into an interactive shell in a terminal, and wait for its end."""
    terminal, theirs = os.openpty()
    login = "import os, sys; os.login_tty(0); os.execvp(sys.argv[1], sys.argv[1:])"
    path = f"{home / 'bin'}{os.pathsep}{os.environ['PATH']}"
    with subprocess.Popen(
        [sys.executable, "-c", login, shell, "-i"],
        stdin=theirs,
        cwd=home,
        env={**os.environ, "PATH": path, "TERM": "vt100"},
    ) as process:
        os.close(theirs)
        try:
            os.write(terminal, f"{keys}exit\n".encode())
            while select.select([terminal], [], [], PATIENCE_S)[0] and os.read(terminal, 4096):
                pass
        except OSError:  # the shell has closed the terminal
            pass
        finally:
            os.close(terminal)
            process.kill()


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_a_real_shell_completes(shell: str, fusion: Fusion, home: Path) -> None:
    if shutil.which(shell) is None:
        pytest.skip(f"{shell} is not installed")
    # Without the last two, fish starts to read all manual pages.
    for folder in ("bin", "docs", "results", ".local/share/fish", ".cache/fish"):
        (home / folder / ("generated_completions" * folder.endswith("fish"))).mkdir(parents=True)
    (home / "my dc.yaml").touch()
    (home / "results.txt").touch()
    a_run(ODD, 1, home / "run-1")
    program, real = home / "bin" / "fusion", shlex.join([sys.executable, "-c", ENTRY])
    program.write_text(
        f'#!/bin/sh\n[ "$1" = __complete ] && exec {real} "$@"\n'
        "{ printf '%s|' \"$@\"; echo; } >> typed\n"
    )
    program.chmod(0o755)
    assert fusion("--install-completion", shell).code == 0
    expected = {
        "doc\ttutori\t": "docs|tutorial|",
        "vm stop a --mode=f\t": "vm|stop|a|--mode=force|",
        "sim my\t--out res\t": "sim|my dc.yaml|--out|results|",
        "sim two-v\t": "sim|two-vrms|",
        "down od\t": f"down|{ODD}|",
    }
    type_into(shell, "".join(f"fusion {keys}\n" for keys in expected), home)
    typed = (home / "typed").read_text().replace("results/", "results")
    assert typed.splitlines() == list(expected.values())
    assert not (home / "made").exists()
