"""``fusion collect`` on the files of a run, whole and damaged."""

from __future__ import annotations

import errno
import json
import os
import pickle
import shutil
import socket
import sqlite3
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import asdict, replace
from hashlib import sha256
from pathlib import Path
from urllib.parse import quote

import grpc
import pytest

from cluster.files.datacenter import load
from cluster.live.console import token
from cluster.live.run.process_table import myself
from cluster.live.run.processes import remove_leftovers
from cluster.live.run.run_state import LAST_STATE, read
from cluster.roles.vrm.tasks.schema import STEPS
from cluster.rpc.v1.accounts_pb2 import User
from cluster.rpc.v1.agent_pb2 import ListHostsReply
from cluster.rpc.v1.agent_pb2_grpc import AgentServicer, add_AgentServicer_to_server
from cluster.rpc.v1.common_pb2 import Label, VmSpec
from cluster.rpc.v1.power_pb2 import PowerList
from cluster.rpc.v1.power_pb2_grpc import PowerLogServicer, add_PowerLogServicer_to_server
from cluster.rpc.v1.storage_pb2 import ListDatastoresReply
from cluster.rpc.v1.storage_pb2_grpc import StorageArrayServicer, add_StorageArrayServicer_to_server
from cluster.tools.support.collection import collect, parties, summary
from fusion.vms.guest.acknowledged_ranges import AcknowledgedRanges
from fusion.vms.guest.client_sums import ClientSums, RequestSums
from tests.cluster.tools.support.conftest import PASSWORD, WEBHOOK, change, log
from tests.support.rpc.certificates import certificate

EVENT = (
    "INSERT INTO events (time_s, severity, kind, message, cluster, host, vm, task) "
    "VALUES (?, 'error', 'host.faulty', ?, '', '', '', '')"
)


@pytest.fixture
def collected(fusion):
    def command(*options: str) -> Path:
        result = fusion("collect", "--json", *options)
        assert result.code == 0, result.err
        return Path(result.document["folder"])

    return command


def text(folder: Path, name: str) -> str:
    return (folder / name).read_text(encoding="utf-8")


def rows(folder: Path, name: str) -> list[dict]:
    return [json.loads(line) for line in text(folder, name).splitlines()]


def section(folder: Path, title: str) -> str:
    return text(folder, "summary.md").partition(f"## {title}\n")[2].partition("\n## ")[0]


def archived(folder: Path) -> dict[str, bytes]:
    with tarfile.open(f"{folder}.tar.gz") as archive:
        return {each.name: archive.extractfile(each).read() for each in archive if each.isfile()}


def test_the_summary_has_the_incident_in_order(run, collected):
    folder = collected()
    assert "cna-02" in section(folder, "Verdicts")
    assert "left cna-02" in section(folder, "Restarts")
    assert "cna-02" in section(folder, "Alarms")
    assert "no response for" in section(folder, "Client gaps")
    assert "RebootVm" in section(folder, "Operator requests and failed tasks")
    instants = [float(line.split()[1]) for line in section(folder, "Timeline").split("\n")[1:-1]]
    assert len(instants) > 3
    assert instants == sorted(instants)


def test_a_rotated_log_and_summed_requests_are_collected_as_far_as_they_are_kept(run, collected):
    log(run, "cna-01", 5.0, "before the rotation")
    (run / "logs" / "cna-01.jsonl").rename(run / "logs" / "cna-01.jsonl.1")
    log(run, "cna-01", 6.0, "after it")
    sums = ClientSums(AcknowledgedRanges(1.0), sums=RequestSums(long_gaps=((0.5, 77.5),)))
    change(run / "gateway.sqlite", "INSERT INTO sums VALUES (1, ?)", sums.packed())
    folder = collected()
    events = [row["event"] for row in rows(folder, "logs/cna-01.jsonl")]
    assert events[-2:] == ["before the rotation", "after it"]
    assert "no response for 77.0 s" in section(folder, "Client gaps")
    missing = text(folder, "missing.md")
    assert "the log was rotated" in missing
    assert "the gateway keeps only their totals" in missing
    assert "not on the list" not in missing


def test_the_archive_has_the_folder_and_both_are_private(run, collected):
    before = sorted(run.rglob("*"))
    folder = collected()
    files = [file for file in folder.rglob("*") if file.is_file()]
    assert archived(folder) == {str(it.relative_to(folder.parent)): it.read_bytes() for it in files}
    written = [folder, Path(f"{folder}.tar.gz"), *folder.rglob("*")]
    assert not [path for path in written if path.stat().st_mode & 0o077]
    assert sorted(run.rglob("*")) == before


def test_state_is_readable_and_the_datacenter_can_be_loaded(run, collected):
    folder = collected()
    assert rows(folder, "state/vrm/vms.jsonl")[0]["spec"]["memory_bytes"] == 2 << 30
    assert rows(folder, "state/vrm/requests.jsonl")[0]["message"]["vm"] == "web-03"
    assert rows(folder, "state/san-1/volumes.jsonl")[0]["datastore"] == "gold"
    assert rows(folder, "state/gateway/unanswered.jsonl")[0]["outcome"] != "answered"
    assert "not on the list" not in text(folder, "missing.md")
    assert len(load(str(folder / "datacenter.yaml")).hosts) == 3


@pytest.mark.parametrize("ended", [False, True])
def test_planted_secrets_stay_out(run, collected, monkeypatch, ended):
    console = token.read(run)
    monkeypatch.setenv("SOME_API_TOKEN", "from-the-environment")
    known = [PASSWORD, quote(PASSWORD, safe=""), sha256(PASSWORD.encode()).hexdigest(), console]
    known += [WEBHOOK, "B7Zk29sLqq", "9fD3kkQw0pe", "from-the-environment"]
    for secret in known:
        log(run, "cna-01", 5.0, f"saw {secret} here", level="error", detail={"list": [secret]})
        change(run / "vrm.sqlite", EVENT, 6.0, f"{'x' * 470}{secret}")
    (run / "logs" / "api.log").write_text("\n".join([*known, "password=PLANTED"]), "utf-8")
    log(run, "cna-01", 7.0, "wrote b'PLANTED by a guest'", data="PLANTED", api_key="PLANTED")
    log(run, "api-audit", 8.0, "", user="PLANTED", status=401, body="PLANTED")
    user = User(name="eve", description="PLANTED").SerializeToString()
    spec = VmSpec(name="web-01", labels=[Label(name="a", value="PLANTED")]).SerializeToString()
    for statement, *values in (
        ("INSERT INTO users VALUES (1, 'PLANTED', ?)", user),
        ("INSERT INTO definitions VALUES (1, 'PLANTED')",),
        ("UPDATE vms SET spec = ?", spec),
        ("CREATE TABLE later AS SELECT 'PLANTED' AS code",),
        ("ALTER TABLE hosts ADD COLUMN pin TEXT DEFAULT 'PLANTED'",),
    ):
        change(run / "vrm.sqlite", statement, *values)
    change(run / "san-1.sqlite", "UPDATE blocks SET data = CAST('PLANTED' AS BLOB)")
    change(run / "later.sqlite", "CREATE TABLE events AS SELECT 'PLANTED' AS message")
    for name in ("notes.txt", "api/key.pem", "logs/keys.txt", "logs/own.log", "logs/own.jsonl"):
        (run / name).write_text("PLANTED")
    (run / "logs" / "console.log").symlink_to(run / "notes.txt")
    tree = json.loads(text(run, "datacenter.json"))
    tree["vault"], tree["hosts"][0]["bmc_login"] = {"name": "PLANTED"}, "PLANTED"
    (run / "datacenter.json").write_text(json.dumps(tree))
    if ended:
        remove_leftovers(replace(read(run / LAST_STATE), console_url=f"http://h/?token={console}"))
        assert not [file for file in run.rglob("*") if file.name in ("login.json", "key.pem")]
        assert console not in text(run, LAST_STATE)

    folder = collected()
    content = b"".join(archived(folder).values()).decode()
    for secret in (*known, "PLANTED", "tr0ub4dor", "T0QX41", console[:8]):
        assert secret not in content
    assert "saw [removed] here" in section(folder, "Process errors")
    assert "https://hooks.example.org/" in text(folder, "datacenter.yaml")
    for name in ("table later", "hosts.pin", "later.sqlite", "keys.txt", "vault", "bmc_login"):
        assert name in text(folder, "missing.md")


def test_last_keeps_what_is_recent_or_still_lasts(run, collected):
    log(run, "vrm", 20.0, "early", level="error")
    log(run, "vrm", 95.0, "late", level="error")
    change(run / "vrm.sqlite", EVENT, 95.0, "late")
    folder = collected("--last", "15s")
    assert [line["event"] for line in rows(folder, "logs/vrm.jsonl")] == ["late"]
    assert min(row["time_s"] for row in rows(folder, "state/vrm/events.jsonl")) >= 85.0
    assert "early" not in text(folder, "summary.md")
    assert "left cna-02" not in text(folder, "summary.md")
    assert "(active)" in section(folder, "Alarms")


def test_absent_folders_have_a_line_in_missing(run, collected):
    folder = collected("--only", "logs")
    assert [path.name for path in folder.iterdir() if path.is_dir()] == ["logs"]
    assert "state/ - excluded by --only" in text(folder, "missing.md")
    shutil.rmtree(run)
    run.mkdir()
    folder = collected()
    assert not [path for path in folder.iterdir() if path.is_dir()]
    for name in ("logs/", "black-boxes/", "state/", "datacenter.yaml"):
        assert f"    {name} - " in text(folder, "missing.md")


def test_commits_in_the_write_ahead_log_count_and_open_transactions_do_not(run, collected):
    with closing(sqlite3.connect(run / "vrm.sqlite")) as store:
        store.execute("PRAGMA journal_mode=WAL")
        with store:
            store.execute(EVENT, (91.0, "committed"))
        store.execute(EVENT, (92.0, "under way"))
        assert rows(collected(), "state/vrm/events.jsonl")[-1]["message"] == "committed"


def test_a_database_that_a_hung_process_has_locked_is_read(run, collected):
    with closing(sqlite3.connect(run / "vrm.sqlite")) as store:
        store.execute("PRAGMA locking_mode=EXCLUSIVE")
        store.execute("PRAGMA journal_mode=WAL")
        with store:
            store.execute(EVENT, (91.0, "committed"))
        assert rows(collected(), "state/vrm/events.jsonl")[-1]["message"] == "committed"


def test_of_a_pair_the_node_with_the_latest_term_is_read(run, collected):
    for role, name in (("vrm", "vrm"), ("san-1", "array")):
        for node, node_state in ((f"{role}-1", ("alone", 1)), (f"{role}-2", ("alone", 2))):
            (run / node).mkdir()
            shutil.copy(run / f"{role}.sqlite", run / node / f"{name}.sqlite")
            create = "CREATE TABLE seat AS SELECT ? AS role, ? AS term"
            change(run / node / "seat.sqlite", create, *node_state)
        (run / f"{role}.sqlite").unlink()
    change(run / "vrm-2" / "vrm.sqlite", EVENT, 99.0, "after the takeover")
    folder = collected()
    assert "after the takeover" in section(folder, "Verdicts")
    assert json.loads(text(folder, "environment.json"))["state_from"]["san-1"] == "san-1-2"
    (run / "vrm-2" / "vrm.sqlite").write_bytes(b"damaged" * 1000)
    folder = collected()
    assert "left cna-02" in section(folder, "Restarts")
    assert "vrm-2/vrm.sqlite - " in text(folder, "missing.md")


DAMAGES = {
    "empty": lambda raw: b"",
    "half": lambda raw: raw[: len(raw) // 2],
    "noise": lambda raw: bytes(255 - byte for byte in raw),
    "hole": lambda raw: raw[: len(raw) // 3] + b"\xff" * (len(raw) // 3) + raw[-len(raw) // 3 :],
    "other JSON": lambda raw: b'[{"timestamp": 1}]\n',
}


@pytest.mark.parametrize("damage", DAMAGES.values(), ids=DAMAGES)
def test_damaged_files_are_named_and_cost_only_their_own_content(run, collected, damage):
    (run / "faults").mkdir()
    fault = {"kind": "host_crash", "at_s": 30.0, "lasts_s": 0.0, "targets": ["cna-02"]}
    for name in ("fault-1.json", "fault-2.json"):
        (run / "faults" / name).write_text(json.dumps({"fault": fault}))
    names = ("vrm.sqlite", "gateway.sqlite", "datacenter.json", "faults/fault-1.json")
    for file in (*(run / name for name in names), run / LAST_STATE, run / "ended"):
        file.write_bytes(damage(file.read_bytes()))
    log(run, "cna-01", 1.0, "before")
    with (run / "logs" / "cna-01.jsonl").open("ab") as opened:
        opened.write(damage(b'{"event": "torn"}') + b"\n")
    log(run, "cna-01", 2.0, "after", level="error")
    os.mkfifo(run / "logs" / "cna-03.jsonl")
    folder = collected()
    for name in (*names, "cna-03.jsonl"):
        assert name in text(folder, "missing.md")
    assert "host_crash on cna-02, not healed" in section(folder, "Faults")
    assert "cna-01: after" in section(folder, "Process errors")
    assert rows(folder, "state/san-1/locks.jsonl")


def test_a_run_of_the_first_release_is_collected(run, collected):
    for name in ("vrm.sqlite", LAST_STATE, "ended", "datacenter.json"):
        (run / name).unlink()
    (run / "datacenter.pickle").write_bytes(pickle.dumps([WEBHOOK]))
    with closing(sqlite3.connect(run / "vrm.sqlite")) as store:
        store.executescript("".join(STEPS[:2]))
    change(run / "vrm.sqlite", EVENT, 9.0, "an old verdict B7Zk29sLqq")
    folder = collected("--run", str(run))
    assert "an old verdict [removed]" in section(folder, "Verdicts")
    assert "no response for" in section(folder, "Client gaps")
    assert "datacenter.yaml - an earlier version" in text(folder, "missing.md")


def test_silent_parties_and_other_machines_are_named(run, collected, monkeypatch):
    monkeypatch.setattr(parties, "PATIENCE_S", 0.2)
    monkeypatch.setattr("cluster.live.run.machines.is_here", lambda _: False)
    with socket.create_server(("127.0.0.1", 0)) as hung, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        silent, dead = (f"127.0.0.1:{each.getsockname()[1]}" for each in (hung, closed))
        addresses = {"vrm": silent, "cna-01": dead}
        state = replace(read(run / LAST_STATE), launcher=myself("launcher"), addresses=addresses)
        urls = dict.fromkeys(addresses, "")
        replace(state, routes={dead: "other-machine:1"}, metrics_urls=urls).save()
        folder = collected()
    assert "vrm - did not respond within" in text(folder, "missing.md")
    assert "machine other-machine - it has the logs" in text(folder, "missing.md")
    assert "cna-01: not responding (no connection); it is on machine" in section(folder, "Now")


@pytest.mark.skipif(sys.platform != "linux", reason="needs a second address of loopback")
def test_an_array_on_another_machine_is_asked_with_tls(run, collected, tmp_path):
    class Array(StorageArrayServicer):
        def ListDatastores(self, request, context):
            full = {"name": "gold", "capacity_bytes": 1 << 30, "allocated_bytes": 1 << 30}
            return ListDatastoresReply(datastores=[full])

    tls, server = certificate(tmp_path), grpc.server(ThreadPoolExecutor(2))
    add_StorageArrayServicer_to_server(Array(), server)
    port = server.add_secure_port("127.0.0.2:0", tls.server_credentials())
    server.start()
    try:
        state = replace(read(run / LAST_STATE), launcher=myself("launcher"), tls=asdict(tls))
        replace(state, addresses={"san-1": f"127.0.0.2:{port}"}).save()
        folder = collected()
    finally:
        server.stop(None).wait()
    assert "datastore gold on san-1: 100 %" in section(folder, "Now")


def test_hosts_without_power_are_named_also_in_a_process_that_answers(run, collected):
    class Party(PowerLogServicer, AgentServicer):
        def ListOff(self, request, context):
            return PowerList(hosts=["cna-02"])

        def ListHosts(self, request, context):
            return ListHostsReply(hosts=[{"name": "cna-01"}])

    server = grpc.server(ThreadPoolExecutor(2))
    add_PowerLogServicer_to_server(Party(), server)
    add_AgentServicer_to_server(Party(), server)
    power, hosts = (f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}" for _ in range(2))
    addresses = {"bmc": power, **dict.fromkeys(("chassis", "cna-01", "cna-02"), hosts)}
    server.start()
    try:
        replace(read(run / LAST_STATE), launcher=myself("launcher"), addresses=addresses).save()
        now = section(collected(), "Now").strip()
    finally:
        server.stop(None).wait()
    assert now == (
        "cna-02: is powered off; its process chassis is responding; power control reports it as off"
    )


def test_values_of_the_wrong_type_cost_only_their_part(run, collected):
    change(run / "gateway.sqlite", "UPDATE clients SET number = -number")
    change(run / "gateway.sqlite", "UPDATE attempts SET client = 70000 WHERE rowid = 1")
    change(run / "vrm.sqlite", EVENT, "never", b"\xff")
    change(run / "vrm.sqlite", "UPDATE alarms SET raised_s = 'x', cleared_s = 'y'")
    change(run / "vrm.sqlite", "UPDATE vms SET spec = x'ffff'")
    folder = collected()
    assert "left cna-02" in section(folder, "Restarts")
    assert "cannot be decoded" in rows(folder, "state/vrm/vms.jsonl")[0]["spec"]


def test_a_full_disk_gets_a_sentence_and_leaves_nothing(run, fusion, monkeypatch):
    def full(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(tarfile, "open", full)
    result = fusion("collect")
    assert (result.code, "the disk is full" in " ".join(result.err.split())) == (1, True)
    assert [path.name for path in Path.cwd().iterdir()] == ["home"]


def test_a_flood_hides_no_other_line_and_texts_stay_text(run, collected):
    for number in range(3 * summary.MOST_LINES):
        log(run, "cna-01", number / 10, f"write {number} failed", level="error")
        log(run, "cna-02", number / 10, "again", level="error")
    log(run, "cna-01", 30.0, "the cause\n# <b>\x1b[2J", level="error")
    found = section(collected(), "Process errors")
    assert "the cause\\n# <b>\\x1b[2J" in found
    assert "cna-02: again (600 times until 59.9 s)" in found
    assert len(found.splitlines()) <= summary.MOST_LINES


def test_runs_are_chosen_by_name(run, collected):
    later = shutil.copytree(run, run.with_name("run-20270116-080000-8"))
    for options, wanted in (((), later), (("--run", "previous"), run), (("--run", run.name), run)):
        assert json.loads(text(collected(*options), "environment.json"))["run"] == wanted.name


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        (("--last", "soon"), "--last"),
        (("--last", "0s"), "--last"),
        (("--only", "log"), "did you mean logs"),
        (("--run", "run-1"), "run 'run-1' not found"),
        (("--run", "previous"), "no run before"),
        (("--run", "./home"), "not a live run's folder"),
        (("-d", "shoq"), "did you mean shop"),
        (("--out", "home"), "already exists"),
    ],
)
def test_bad_input_changes_nothing(run, fusion, options, sentence):
    result = fusion("collect", *options)
    assert result.code == 2
    assert sentence in " ".join(result.err.split())
    assert [path.name for path in Path.cwd().iterdir()] == ["home"]


def test_ctrl_c_leaves_nothing(run, fusion, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(collect, "summary_text", interrupt)
    assert fusion("collect").code == 130
    assert [path.name for path in Path.cwd().iterdir()] == ["home"]
