"""``fusion audit`` on files of a run, and on tables of sockets."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from dataclasses import asdict, replace
from datetime import timedelta
from ipaddress import ip_address
from pathlib import Path

import pytest

from cluster.frontends.accounts.users import set_password
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.permissions import protect_runs
from cluster.live.run.process_table import identify
from cluster.live.run.processes import remove_leftovers
from cluster.live.run.run_folder import NameClaim
from cluster.live.run.run_state import LAST_STATE, RunState, read
from cluster.live.servers import certificate, login
from cluster.rpc.v1.accounts_pb2 import Role, User
from cluster.system.listeners import Listener, SocketTables, parse
from cluster.tools.support.audit import accounts
from cluster.tools.support.audit.findings import Report
from cluster.tools.support.audit.ports import Process, judge
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.cluster.tools.support.conftest import change
from tests.support.rpc.certificates import signed_certificate


@pytest.fixture
def state(run: Path, monkeypatch: pytest.MonkeyPatch):
    """Give the run as one that goes on, with a REST interface; its launcher only waits."""
    monkeypatch.setattr(accounts, "MOST_GUESSES", 12)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        launcher, url = identify(process.pid, "launcher"), "https://127.0.0.1:7443"
        running = replace(read(run / LAST_STATE), launcher=launcher, api_url=url)
        running.save()
        certificate.certificate_of(run, "127.0.0.1")
        protect_runs(run.parent)
        yield running


@pytest.fixture
def findings(fusion):
    def audit() -> list[dict[str, str]]:
        result = fusion("audit", "--json")
        assert result.code == (1 if result.document["findings"] else 0)
        return result.document["findings"]

    return audit


def add_user(run: Path, name: str, password: str, *roles: str) -> None:
    user = User(name=name, roles=roles)
    set_password(user, password, name.encode())
    insert = "INSERT INTO users (name, message) VALUES (?, ?)"
    change(run / "vrm.sqlite", insert, name, user.SerializeToString())


def test_nothing_is_found_and_nothing_is_connected_to(state, fusion, monkeypatch):
    monkeypatch.setattr(socket.socket, "connect", lambda *_: pytest.fail("it connects"))
    result = fusion("audit")
    assert (result.code, result.out[:19]) == (0, "no findings in shop")


def test_it_says_when_the_system_cannot_tell_users(state, fusion, monkeypatch):
    monkeypatch.setattr("cluster.system.peers._open_socket_diagnostics", lambda: None)
    (unchecked,) = fusion("audit", "--json").document["unchecked"]
    assert "any local user can control the datacenter" in unchecked


def test_ports_count_as_unchecked_if_the_system_shows_none(state, fusion, monkeypatch):
    monkeypatch.setattr(SocketTables, "may_omit_sockets", True)
    document = fusion("audit", "--json").document
    assert "ports" not in document["checked"]
    assert [each.partition(":")[0] for each in document["unchecked"]] == ["ports of launcher"]


def test_files_of_commands_are_private_with_any_umask(run, state, findings):
    fault, before = Fault(FaultKind.HOST_CRASH, 1.0, 0.0, ("cna-01",)), os.umask(0)
    try:
        book = FaultRegistry(run)
        book.mark_affected(book.add(WrittenFault("", fault, None, ())).name, "cna-01")
        HealedFaults(run).keep("fault-1", fault, 2.0, ())
    finally:
        os.umask(before)
    assert findings() == []


def test_a_key_that_others_can_read_is_found_and_its_remedy_works(run, state, findings):
    (run / "api" / "key.pem").chmod(0o644)
    (run / "logs").chmod(0o755)
    key, logs = findings()
    assert (key["level"], key["place"]) == ("high", str(run / "api" / "key.pem"))
    assert (logs["level"], logs["place"]) == ("low", str(run / "logs"))
    subprocess.run(f"{key['remedy']} && {logs['remedy']}", shell=True, check=True)
    assert findings() == []


def test_only_sockets_for_reading_are_for_the_group(run, state, findings, monkeypatch):
    monkeypatch.chdir(run)  # paths of sockets are short
    for name in ("cna-01", "cna-01-ro"):
        with socket.socket(socket.AF_UNIX) as bound:
            bound.bind(name)
        (run / name).chmod(0o660)
    assert [each["place"] for each in findings()] == [str(run / "cna-01")]


def test_secrets_of_ended_runs_are_found_and_the_next_launch_removes_them(run, findings):
    (found,) = findings()
    assert "still contains api/login.json, console-token" in found["text"]
    claim = NameClaim("shop")
    claim.new_folder()
    claim.release()
    protect_runs(run.parent)
    assert findings() == []


def test_the_end_of_a_run_leaves_no_findings(state, findings):
    remove_leftovers(state)
    assert findings() == []


def test_weak_passwords_and_roles_are_found(run, state, findings, fusion):
    login.write(run, login.Login("admin", "Huawei@123"))
    role = Role(name="keeper", rights=["user.manage"]).SerializeToString()
    change(run / "vrm.sqlite", "INSERT INTO roles VALUES (1, 'keeper', ?)", role)
    add_user(run, "alice", "alice", "viewer")
    add_user(run, "bob", "123456", "keeper")
    add_user(run, "carol\x1b", "a long and rare one")
    assert [(each["place"], each["text"]) for each in findings()] == [
        ("user admin in shop", "has a common password"),
        ("user alice in shop", "uses the user name as the password"),
        ("user bob in shop", "has a common password"),
        ("datacenter shop", "has 2 administrators: admin, bob"),
        ("user carol\x1b in shop", "has no role, but can log in"),
    ]
    result = fusion("audit")
    assert "only the 4 most likely" in " ".join(result.err.split())
    assert not [text for text in ("Huawei", "123456", "\x1b") if text in result.out]


@pytest.mark.parametrize(
    ("days", "name", "level", "text"),
    [
        (0.5, "127.0.0.1", "high", "expired on"),
        (20, "127.0.0.1", "medium", "expires on"),
        (400, "elsewhere", "medium", "is missing names that clients use to reach it: 127.0.0.1"),
    ],
)
@pytest.mark.usefixtures("state")
def test_bad_certificates_are_found(run, findings, monkeypatch, *, days, name, level, text):
    monkeypatch.setattr(certificate, "_VALID", timedelta(days=days))  # it begins a day ago
    (run / "api" / "key.pem").unlink()
    certificate.certificate_of(run, name)
    (found,) = findings()
    assert found["level"] == level
    assert text in found["text"]


def test_the_files_for_calls_between_machines_are_checked(state, findings, tmp_path):
    tls = signed_certificate(tmp_path)  # both are valid for two days
    Path(tls.key).chmod(0o640)
    replace(state, tls=asdict(tls)).save()
    found = [(each["place"], each["text"][:8]) for each in findings()]
    assert found == [
        (tls.key, "has mode"),
        (tls.certificate, "expires "),
        (tls.ca, "expires "),
    ]


def test_damaged_files_are_not_taken_for_good_ones(run, state, fusion):
    for name in ("vrm.sqlite", "api/login.json", "api/certificate.pem"):
        (run / name).write_text("damaged" * 100)
    document = fusion("audit", "--json").document
    assert [each["check"] for each in document["findings"]] == ["certificate"]
    assert len(document["unchecked"]) == 2


@pytest.mark.skipif(sys.byteorder != "little", reason="the lines are those of such a machine")
def test_tables_of_sockets_are_read():
    line = "0: {}:1F90 00000000:0000 {} 00000000:00000000 00:00000000 00000000 0 0 {} 1"
    mapped = "0000000000000000FFFF00000100007F"
    states = (("00000000", "0A"), ("0100007F", "01"), ("0" * 32, "0A"), (mapped, "0A"))
    lines = [line.format(*each, inode) for inode, each in enumerate(states)]
    found = {inode: str(each) for inode, each in parse("tcp", ["sl local_address", *lines]).items()}
    assert found == {0: "0.0.0.0:8080", 2: "[::]:8080", 3: "127.0.0.1:8080"}


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_the_sockets_of_a_process_are_found():
    with socket.create_server(("127.0.0.1", 0)) as server:
        own = Listener("tcp", ip_address("127.0.0.1"), server.getsockname()[1])
        assert own in SocketTables().listeners_of(os.getpid())


TLS = {"tls": {"key": "k"}, "ray_address": "head:6379"}


@pytest.mark.parametrize(
    ("places", "changes", "levels"),
    [
        ("127.0.0.1:17000 127.0.0.1:40001", {}, []),
        ("127.0.0.1:8080 127.0.0.1:40001", {}, ["low"]),
        ("0.0.0.0:17000", {}, ["high"]),
        (":::8080 127.0.0.1:40001", {}, ["high"]),
        ("0.0.0.0:40001", {}, ["high"]),
        ("192.0.2.1:17000", {}, ["high"]),
        ("0.0.0.0:7480", {"console_url": "https://name:7480/"}, []),
        ("0.0.0.0:7480", {"console_url": "http://127.0.0.1:7480/?token=t"}, ["high"]),
        ("192.0.2.1:17000 :::10002", TLS, []),
        ("0.0.0.0:17000 :::10002", TLS, ["high"]),
        ("0.0.0.0:8080 :::10002", TLS, ["high"]),
        ("127.0.0.1:8080 :::10002", TLS, ["low"]),
    ],
)
def test_ports_are_known_and_on_loopback_or_with_tls(places, changes, levels):
    addresses = {"vrm": "127.0.0.1:17000"}
    state = RunState("shop", "/nowhere", identify(os.getpid(), ""), "up", addresses=addresses)
    pairs = (place.rpartition(":")[::2] for place in places.split())
    listeners = [Listener("tcp", ip_address(host), int(port)) for host, port in pairs]
    report = Report()
    judge(replace(state, **changes), Process("vrm", 7, ray_ports=1), listeners, report)
    assert [each.level for each in report.findings] == levels
