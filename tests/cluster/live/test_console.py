"""The console's server as a process of its own, for a datacenter whose VRM does not answer."""

from __future__ import annotations

import json
import os
import signal
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.live.console import token
from cluster.live.console.absence import reason_of_absence
from cluster.live.console.place import LOCAL, Place, place_of
from cluster.live.console.program import choose_port, console_program, console_url
from cluster.live.run.processes import myself
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.live.servers import login
from cluster.runtime.parties import VRM
from cluster.tools.console.priority import NICENESS
from fusion.errors import InvalidInput, Refused
from tests.support.launches.live_launch import becomes, datacenter_file, eventually, free_address


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> RunState:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    datacenter = load(datacenter_file(tmp_path, "small"))
    found = RunState(
        "small", str(tmp_path / "run"), myself("test"), "up", addresses={VRM: free_address()}
    )
    found.save()
    Path(found.folder).mkdir()
    save_datacenter(datacenter, Path(found.folder))
    token.write(Path(found.folder))
    login.write(Path(found.folder))
    return found


@contextmanager
def served(run: RunState, port: int, place: Place) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(console_program(run.file, port, place).command) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGTERM)


def test_the_console_starts_with_the_usual_priority_and_then_lowers_it(run: RunState) -> None:
    port = int(free_address().rpartition(":")[2])
    usual = os.getpriority(os.PRIO_PROCESS, 0)
    with served(run, port, place_of(None)) as process:
        eventually("a lower priority", lambda: os.getpriority(os.PRIO_PROCESS, process.pid) > usual)
        socket.create_connection(("127.0.0.1", port)).close()  # it listens by then

        def priorities() -> set[int]:
            threads = Path(f"/proc/{process.pid}/task").iterdir()
            return {os.getpriority(os.PRIO_PROCESS, int(each.name)) for each in threads}

        becomes(priorities, {usual + NICENESS})


def test_beyond_loopback_a_login_takes_the_place_of_the_token(run: RunState) -> None:
    place, folder = place_of("localhost"), Path(run.folder)
    # Launches of other tests take the ports that the product chooses.
    port = int(free_address().rpartition(":")[2])
    assert console_url(port, "secret", place) == f"https://localhost:{port}/"

    def ask(path: str, cookie: str = "", body: Any = None) -> tuple[int, str, str]:
        """Return the status, the new cookie and the text; 0 while nobody answers."""
        try:
            trusted = ssl.create_default_context(cafile=folder / "console" / "certificate.pem")
            connection = HTTPSConnection("localhost", port, timeout=30, context=trusted)
            headers = {"Cookie": cookie, "Origin": f"https://localhost:{port}"}
            text = None if body is None else json.dumps(body)
            connection.request("POST" if text else "GET", path, text, headers)
            answer = connection.getresponse()
            found = answer.getheader("Set-Cookie", ""), answer.read().decode()
            connection.close()
        except OSError, HTTPException:
            return 0, "", ""
        return answer.status, *found

    first = login.read(folder)
    with served(run, port, place):
        eventually("an answer", lambda: ask("/")[0])
        assert ask(f"/?token={token.read(folder)}")[0] == 401
        status, cookie, _ = ask("/login", body={"user": first.user, "password": first.password})
        assert status == 200
        assert "Secure" in cookie
        assert ask("/session", cookie)[0] == 200
    with served(run, port, place):
        eventually("an answer after the restart", lambda: ask("/")[0])
        assert ask("/session", cookie)[0] == 200  # nobody has to log in again
        assert [file for file in folder.rglob("*") if file.name == "key.pem"]


def test_commands_say_why_there_is_no_console(run: RunState) -> None:
    assert "console.log" in reason_of_absence(run)
    (Path(run.folder) / "console-token").unlink()
    assert "serve_console()" in reason_of_absence(run)
    assert "when it is up" in reason_of_absence(replace(run, phase="launching"))


def test_the_usual_port_or_another_one() -> None:
    with socket.socket() as taken:
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            taken.bind(("127.0.0.1", 7480))
            taken.listen()
        except OSError:
            pass  # another program has it
        assert choose_port([]) != 7480
    assert choose_port([7480]) != 7480


class Elsewhere(socket.socket):
    """A socket of a machine that has no address of its own."""

    def bind(self, address: Any) -> None:
        raise OSError("cannot assign requested address")


def test_places_for_others(monkeypatch: pytest.MonkeyPatch) -> None:
    assert place_of(None) == LOCAL
    assert place_of("127.0.0.1") == Place("127.0.0.1", "127.0.0.1")
    everywhere = place_of("0.0.0.0")
    assert (everywhere.address, everywhere.name) == ("0.0.0.0", socket.gethostname())
    with pytest.raises(InvalidInput, match="no such name"):
        place_of("a..name")  # no resolver is asked for such
    monkeypatch.setattr(socket, "socket", Elsewhere)
    with pytest.raises(Refused, match="is not one of this machine's addresses"):
        place_of("127.0.0.1")
