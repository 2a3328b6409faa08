"""Traffic of a launched datacenter: a capture of real requests, the busiest ports, and migrations
that send every page.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from fusion.settings.guest_memory import PAGE_BYTES
from tests.support.launches.live_launch import Launched, brought_up, eventually
from tests.support.networks.tshark import TSHARK, read_valid

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

FILE = """
datacenter: tapped
heartbeat: {interval: 500ms, misses: 20}
hosts:
  - {name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 32GiB, migration_network: 1Gbit/s}
networks:
  port_groups:
    - {name: web, subnet: web}
    - {name: probes, trunk: "98-99"}
  subnets: [{name: web, vlan: 10, network: 10.0.10.0/24}]
  mirrors:
    - {name: to-vlan, sources: web-1, to: 99}
    - {name: to-tunnel, sources: web-1, to: {address: 10.0.10.77, session: 7}}
data_plane: {sample: 100%}
vms:
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 128MiB, memory_profile: web-server, boot: 1s, nics: [{port_group: web}]}
  - {name: probe, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s, nics: [{port_group: probes}]}
  - {name: collector, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s, nics: [{port_group: web, address: 10.0.10.77}]}
clients:
  - {vms: ["web-1", "web-2"], every: 50ms, time_limit: 500ms}
"""  # noqa: E501 - as people write it


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder: Path = tmp_path_factory.mktemp("tapped")
    (folder / "tapped.yaml").write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(folder / "tapped.yaml")) as up:
        clients = ("client", "list")
        eventually(
            "clients are answered",
            lambda: all(each["answered"] for each in up.told(*clients)["clients"]),
        )
        yield up


@TSHARK
def test_a_capture_has_the_requests_of_clients_before_and_after_a_migration(
    up: Launched, tmp_path: Path
) -> None:
    file = tmp_path / "web.pcapng"
    here = up.told("net", "port", "show", "web-1")["host"]
    there = "cna-02" if here == "cna-01" else "cna-01"
    command = [sys.executable, "-c", "from cluster.cli.entry import main; main()", "net", "capture"]
    with subprocess.Popen(
        [*command, "web-1", "--write", str(file), "--json"],
        stdout=subprocess.PIPE,
        env={**os.environ, "FUSION_HOME": str(up.home)},
    ) as capture:
        wait_for_frames(file)
        up.told("vm", "migrate", "web-1", "--to", there)
        wait_for_frames(file)
        capture.send_signal(signal.SIGINT)
        output, _ = capture.communicate(timeout=60)
    assert capture.returncode == 0
    found = json.loads(output)
    assert (found["port"], found["hosts"], found["missed_requests"]) == (
        "web-1.0",
        [here, there],
        0,
    )
    rows = read_valid(file, "ip.src", "ip.dst", "tcp.checksum.status", "arp.isannouncement")
    assert len(rows) == found["frames"]
    requests = [row for row in rows if row["ip.src"] == "203.0.113.1"]
    assert len(requests) > 100
    assert {row["tcp.checksum.status"] for row in requests} == {"1"}
    assert [row["arp.isannouncement"] for row in rows].count("1") == 1


@pytest.mark.processes
def test_every_page_that_is_not_zero_can_be_sent_for_real(up: Launched) -> None:
    (record,) = up.told("vm", "migrate", "web-2")["migrations"]
    assert record["outcome"] == "moved", record
    sent = record["progress"]
    assert sent["checked_pages"] == sent["raw_bytes"] // PAGE_BYTES - sent["zero_pages"] > 0
    assert sent["wire_bytes"] < sent["raw_bytes"] / 2
    assert {client["lost"] for client in up.told("client", "list", "--verify")["clients"]} == {0}


def wait_for_frames(capture: Path) -> None:
    """Wait until a capture has some dozens of requests more."""

    def size_bytes() -> int:
        return capture.stat().st_size if capture.exists() else 0

    wanted_bytes = size_bytes() + 60_000
    eventually("frames are captured", lambda: size_bytes() >= wanted_bytes, within_s=90.0)


@TSHARK
@pytest.mark.parametrize(
    ("port", "protocols"),
    [
        ("probe", "eth:ethertype:vlan:ethertype:ip:tcp"),
        ("collector", "eth:ethertype:ip:gre:erspan:eth:ethertype:vlan:ethertype:ip:tcp"),
    ],
)
def test_copies_of_mirrors_are_captured_where_they_arrive(
    up: Launched, tmp_path: Path, port: str, protocols: str
) -> None:
    file = tmp_path / "copies.pcapng"
    up.told("net", "capture", port, "--write", str(file), "--count", "20")
    rows = read_valid(file, "vlan.id")
    assert len(rows) == 20
    assert all(row["frame.protocols"].startswith(protocols) for row in rows)
    assert {row["vlan.id"] for row in rows} == {"99" if port == "probe" else "10"}


def test_the_busiest_ports_are_those_of_clients(up: Launched) -> None:
    def busiest() -> set[str]:
        ports = up.told("net", "top")["ports"]
        return {each["name"] for each in ports if each["received_bps"] > 0}

    eventually("both are measured", lambda: busiest() == {"web-1.0", "web-2.0"})
    uplinks = up.told("net", "top")["uplinks"]
    assert {each["host"] for each in uplinks} == {"cna-01", "cna-02"}
    assert all(each["up"] for each in uplinks)
    eventually(
        "uplinks carry their requests",
        lambda: max(each["received_bps"] for each in up.told("net", "top")["uplinks"]) > 0,
    )
