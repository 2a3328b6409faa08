"""``fusion collect`` after ten defects of a live datacenter, and ``fusion audit`` of launches."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import sys
import tarfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path

import pytest

from cluster.live.console import token
from cluster.live.servers import login
from tests.support.launches.live_launch import Launched, brought_up, eventually, free_address

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

_FILE = """
datacenter: shop
heartbeat: {interval: 1s, misses: 6}
clusters: [{name: production, policy: "FOLDER/policy.py:place"}]
hosts: [{name: "cna-{:02d}", count: 5, cores: 8, mhz: 2600, memory: 64GiB}]
storage:
  lease: 9s
  renewal: 3s
  arrays: [{name: san-1, datastores: [{name: gold, capacity: 1TiB}]}]
networks:
  port_groups: [{name: web, subnet: web}]
  subnets: [{name: web, vlan: 10, network: 10.0.10.0/24}]
flavours: {small: {vcpus: 1, mhz: 2000, memory: 2GiB}}
vms: [{name: "web-{:02d}", count: 5, flavour: small, boot: 500ms, nics: [{port_group: web}]}]
clients: [{name: orders, vms: [web-01, web-02], every: 1s}]
alarms: {webhooks: ["http://RECEIVER/hook/Zq81LmTx40?key=Yw72KnSv39"]}
"""

_POLICY = """
import os
import numpy as np
from fusion.policy.placement import Decision, fitting

def place(request, hosts):
    if request.vm == "odd":
        print("the password is", os.environ["FUSION_API_PASSWORD"], os.environ, flush=True)
        raise LookupError("no rack for this one")
    free = np.where(fitting(request, hosts), hosts.memory_free_bytes, -1)
    return Decision(hosts.names[int(np.argmax(free))])
"""

#: Makes the next report of an agent fail, once a file with the pid of its process exists.
_BUG = """
import os, pathlib, sys, threading, time

def plant():
    while not (pathlib.Path(__file__).parent / str(os.getpid())).exists():
        time.sleep(0.5)
    reporter = sys.modules["cluster.roles.agent.reporting.reporter"].Reporter
    real = reporter._report

    async def broken_report(*_, **__):
        reporter._report = real
        return 1 / 0

    reporter._report = broken_report

def start():
    threading.Thread(target=plant, daemon=True).start()

if any("default_worker" in word for word in sys.orig_argv):
    start()
elif any("fork_server" in word for word in sys.orig_argv):
    os.register_at_fork(after_in_child=start)
"""

#: Without a connection, and after a timeout.
_NO_RESPONSE = "(not responding|did not respond)"

_PASSWORD = "k3Vq-planted-Xw9"


class Collector:
    """Collects a datacenter again and again; tests read nothing but the folder."""

    def __init__(self, up: Launched, folder: Path) -> None:
        self._up = up
        self._folders: Iterator[Path] = (folder / f"collection-{k}" for k in count())
        self.collect()

    def collect(self) -> None:
        self.folder = Path(self._up.told("collect", "--out", str(next(self._folders)))["folder"])

    def read(self, name: str) -> str:
        return (self.folder / name).read_text(encoding="utf-8")

    def lacks(self, lines: dict[str, str]) -> list[str]:
        """Return the sections of the summary that have no line with their pattern."""
        sections = (part.partition("\n") for part in self.read("summary.md").split("\n## "))
        texts = {title: text for title, _, text in sections}
        return [title for title, line in lines.items() if not re.search(line, texts.get(title, ""))]

    def names(self, plant: Callable[[], object], lines: dict[str, str]) -> bool:
        """Return whether the summary comes to have these ``lines`` by a defect."""
        assert self.lacks(lines)
        plant()
        with suppress(AssertionError):
            return eventually("lines", lambda: self.collect() or not self.lacks(lines), every_s=2.0)
        return False


@pytest.mark.processes
def test_the_folder_names_each_of_ten_defects(tmp_path: Path) -> None:
    (tmp_path / "policy.py").write_text(_POLICY)
    (tmp_path / "bug").mkdir()
    (tmp_path / "bug" / "sitecustomize.py").write_text(_BUG)
    file = tmp_path / "shop.yaml"
    file.write_text(_FILE.replace("FOLDER", str(tmp_path)).replace("RECEIVER", free_address()))
    options = ("--api", "--libvirt", *(["--observe"] if shutil.which("prometheus") else []))
    variables = {"PYTHONPATH": str(tmp_path / "bug"), login.PASSWORD_VARIABLE: _PASSWORD}
    with brought_up(tmp_path, str(file), *options, share_ray=False, **variables) as up:
        assert up.fusion("audit").stdout.startswith("no findings in shop")
        secrets = (_PASSWORD, token.read(Path(up.state.folder)), "Zq81LmTx40", "Yw72KnSv39")
        collector = Collector(up, tmp_path)
        assert "Nothing is missing" in collector.read("missing.md")
        defects = _defects(up, tmp_path)
        assert [lines for plant, lines in defects if not collector.names(plant, lines)] == []
        for silent in ("vrm", "san-1", "cna-04", "cna-05"):
            assert re.search(f"    {silent} - {_NO_RESPONSE}", collector.read("missing.md"))
        assert list(collector.folder.glob("black-boxes/cna-05.*.txt"))
        _assert_without(collector, secrets)
        assert up.told("audit")["findings"] == []

        os.kill(up.process.pid, signal.SIGSTOP)
        try:
            collector.collect()
        finally:
            os.kill(up.process.pid, signal.SIGCONT)
        assert not collector.lacks({"Now": r"launcher: its process \d+ is hung"})

        assert up.fusion("down").returncode == 0
        collector.collect()
        for _, lines in defects:
            assert set(collector.lacks(lines)) <= {"Now"}, lines
        _assert_without(collector, secrets)
        assert up.told("audit")["findings"] == []


def _defects(up: Launched, folder: Path) -> list[tuple[Callable[[], object], dict[str, str]]]:
    """Return how to plant each defect, and its lines by section. They add up."""

    size = ("--vcpus", "1", "--mhz", "900", "--memory", "1GiB")

    def inject(*words: str) -> Callable[[], object]:
        return lambda: up.told("chaos", "inject", *words)

    return [
        (
            lambda: up.fusion("vm", "create", "odd", *size, "--start"),
            {"Verdicts": r"policy.py:place failed: LookupError: no rack for this one"},
        ),
        (
            (folder / "bug" / str(up.pid_of("cna-02"))).touch,
            {"Process errors": r"cna-02: .*ZeroDivisionError.* in broken_report"},
        ),
        (
            inject("guest_crash", "web-01"),
            {"Faults": "guest_crash on web-01", "Process warnings": "guest crashed"},
        ),
        (
            inject("closed_port", "web-02"),
            {"Faults": "closed_port on web-02", "Client gaps": "of web-02: no response"},
        ),
        (
            inject("full_datastore", "gold", "--percent", "100"),
            {"Faults": "full_datastore on gold", "Now": "datastore gold on san-1: 100 %"},
        ),
        (
            inject("partition", "cna-03", "--peer", "vrm"),
            {"Faults": r"partition on cna-03 \(peers vrm", "Verdicts": "disconnected: .*cna-03"},
        ),
        # The next two have no record of a fault.
        (
            lambda: os.kill(up.pid_of("cna-04"), signal.SIGSTOP),
            {"Now": r"cna-04: .*process \d+ is hung", "Verdicts": "host.dead: .*cna-04"},
        ),
        (
            lambda: os.kill(up.pid_of("cna-05"), signal.SIGKILL),
            {
                "Now": "cna-05.*: .*process is dead",
                "Process errors": "process died.*cna-05",
                "Restarts": "left cna-05",
            },
        ),
        (
            inject("array_crash", "san-1"),
            {"Faults": "array_crash on san-1", "Now": f"san-1.*: {_NO_RESPONSE}"},
        ),
        (
            inject("vrm_crash"),
            {"Faults": "vrm_crash on vrm", "Now": rf"\bvrm\b.*: {_NO_RESPONSE}"},
        ),
    ]


def _assert_without(collector: Collector, secrets: tuple[str, ...]) -> None:
    with tarfile.open(f"{collector.folder}.tar.gz") as archive:
        files = (archive.extractfile(each) for each in archive)
        content = b"".join(file.read() for file in files if file).decode()
    assert "the password is [removed]" in content
    assert [secret for secret in (*secrets, "PYTHONPATH") if secret in content] == []


@pytest.mark.skipif(sys.platform != "linux", reason="ports are read from /proc")
def test_standbys_have_no_findings_and_the_active_nodes_are_collected(tmp_path: Path) -> None:
    file = tmp_path / "pairs.yaml"
    file.write_text(
        "datacenter: pairs\nvrm: {standby: true}\nstorage: {standby: true}\nhosts_per_process: 2\n"
        'hosts: [{name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 64GiB}]\n'
        "vms: [{name: web, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 500ms}]\n"
    )
    with brought_up(tmp_path, str(file), "--libvirt-tcp") as up:
        report = up.told("audit")
        assert (report["findings"], report["unchecked"]) == ([], [])
        assert report["checked"]["ports"] > len(up.state.metrics_urls)
        up.told("vrm", "switch")
        collector = Collector(up, tmp_path)
        assert json.loads(collector.read("environment.json"))["state_from"] == up.state.active_nodes
        assert up.state.active_vrm == "vrm-2"
        assert "Nothing is missing" in collector.read("missing.md")
        assert not collector.lacks({"Restarts": "vrm.switchover"})
        crash = partial(up.fusion, "host", "crash", "cna-02")
        assert collector.names(crash, {"Faults": "host_crash on cna-02"})
