"""Traffic of ports from the command line, also in a terminal."""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import grpc
import pytest

from cluster.rpc.errors import streaming
from cluster.rpc.services import add_services
from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1 import capture_pb2_grpc
from cluster.rpc.v1 import network_pb2 as network
from fusion.errors import NotFound
from fusion.networks.switching.config import Protocol
from fusion.networks.switching.frames import frame
from fusion.networks.switching.packet import Packet
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run
from tests.support.commands.terminal import TMUX, terminal
from tests.support.networks.tshark import TSHARK, read_valid

FUSION = f"{sys.executable} -c 'from cluster.cli.entry import main; main()'"
STARTS_AT = "2024-01-01T00:00:00"
FRAME = frame(
    Packet("02:00:00:00:00:01", "02:00:00:00:00:02", Protocol.UDP, "10.0.0.1", "10.0.0.2", 9, 9)
)


def use(port: str, sent_bytes: float) -> pb.ReadPortUseResponse.PortUse:
    total = network.PortCounters(sent_bytes=100 * sent_bytes, sent_packets=7)
    rate = network.PortCounters(sent_bytes=sent_bytes, dropped_packets=3)
    return pb.ReadPortUseResponse.PortUse(
        port=port,
        vm=port.partition(".")[0],
        host="cna-01",
        port_group="web",
        total=total,
        per_second=rate,
        peak_bps=16 * sent_bytes,
    )


class Ports(capture_pb2_grpc.PortTrafficServicer):
    """VRM with two busy ports, whose captures have ``batches`` of frames."""

    def __init__(self) -> None:
        self.busiest = "web-01.0"
        self.batches = [("cna-01", 2), ("cna-02", 1)]
        self.missed = 0
        self.ends: NotFound | None = None

    async def ReadPortUse(
        self, request: pb.ReadPortUseRequest, context: Any
    ) -> pb.ReadPortUseResponse:
        uplink = pb.ReadPortUseResponse.UplinkUse(host="cna-01", nic="eth0", sent_bps=2.5e9)
        uplink.capacity_bps, uplink.peak_bps = 1e10, 5e9
        failed = pb.ReadPortUseResponse.UplinkUse(host="cna-01", nic="eth1")
        ports = [use(self.busiest, 1.25e6), use("db-01.0", 10)]
        return pb.ReadPortUseResponse(ports=ports, uplinks=[uplink, failed])

    @streaming
    async def CapturePort(
        self, request: pb.CapturePortRequest, context: Any
    ) -> AsyncIterator[pb.CapturedFrames]:
        if request.port != "web-01":
            raise NotFound(f"port or VM {request.port!r} not found")
        yield pb.CapturedFrames(host="cna-01", port="web-01.0", starts_at=STARTS_AT)
        for host, count in self.batches:
            frames = [pb.CapturedFrames.Frame(at_s=k, content=FRAME) for k in range(count)]
            yield pb.CapturedFrames(host=host, frames=frames, missed=self.missed)
        if self.ends:
            raise self.ends
        await asyncio.Event().wait()


@pytest.fixture
def ports(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Ports]:
    with served(Ports(), tmp_path, monkeypatch) as (found, _):
        yield found


@contextmanager
def served(
    found: Ports, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[tuple[Ports, ServedVrm]]:
    """Serve ``found`` as a part of a running datacenter."""

    def add(server: grpc.aio.Server) -> None:
        add_services(server, found)

    monkeypatch.setenv("FUSION_HOME", str(folder))
    with ServedVrm(add_others=add) as server:
        a_run("demo", server.port, folder / "run-1")
        yield found, server


def test_ports_and_uplinks_are_printed_once(ports: Ports, fusion: Fusion) -> None:
    lines = [line.split() for line in fusion("net", "top", "--once").out.splitlines()]
    assert lines[0][:2] == ["PORT", "HOST"]
    assert lines[1][:5] == ["web-01.0", "cna-01", "web", "10", "Mbit/s"]
    assert " ".join(lines[-2]) == "cna-01 eth0 2.5 Gbit/s 0 bit/s 25 % 50 % 10 Gbit/s"
    assert lines[-1][-1] == "down"
    assert fusion("net", "top").out == fusion("net", "top", "--once").out  # not a terminal


def test_documents_have_rates_and_totals(ports: Ports, fusion: Fusion) -> None:
    found = fusion("net", "top", "--json").document
    first = found["ports"][0]
    assert (first["name"], first["sent_bps"], first["peak_bps"]) == ("web-01.0", 1e7, 2e7)
    assert (first["sent_bytes"], first["dropped_packets_per_s"]) == (1.25e8, 3)
    assert [(each["nic"], each["up"]) for each in found["uplinks"]] == [
        ("eth0", True),
        ("eth1", False),
    ]


@TMUX
def test_a_terminal_shows_new_traffic_until_ctrl_c(ports: Ports, tmp_path: Path) -> None:
    with terminal(tmp_path, width=80, height=12) as screen:
        screen.type(f"cd {Path.cwd()}; FUSION_HOME={tmp_path} {FUSION} net top; echo code=$?")
        shown = screen.until(lambda text: "web-01.0" in text and "eth0" in text)
        assert "echo" not in shown  # it has the whole screen
        ports.busiest = "new-01.0"
        screen.until(lambda text: "new-01.0" in text)
        screen.press("C-c")
        shown = screen.until(lambda text: "code=0" in text.replace("code=$?", ""))
        assert "new-01.0" not in shown


@TSHARK
def test_a_capture_ends_after_its_count(ports: Ports, fusion: Fusion, tmp_path: Path) -> None:
    file, ports.missed = tmp_path / "new" / "web.pcapng", 5
    arguments = ("net", "capture", "web-01", "--write", str(file), "--count", "3")
    said = fusion(*arguments)
    assert said.out == f"captured 3 frames from port web-01.0 to {file}\n"
    assert "frames for 10 requests were missed" in said.err
    assert [row["frame.interface_name"] for row in read_valid(file, "frame.interface_name")] == [
        "web-01.0"
    ] * 3
    document = fusion(*arguments[:-1], "1", "--json").document
    assert (document["frames"], document["hosts"]) == (1, ["cna-01"])


def test_a_capture_ends_with_its_time_and_with_its_vm(
    ports: Ports, fusion: Fusion, tmp_path: Path
) -> None:
    arguments = ("net", "capture", "web-01", "--json", "--write", str(tmp_path / "web.pcapng"))
    assert fusion(*arguments, "--for", "500ms").document["frames"] == 3
    ports.ends = NotFound("port or VM 'web-01.0' not found")
    said = fusion(*arguments)
    assert (said.code, said.document["frames"]) == (0, 3)


def test_a_capture_continues_when_the_vrm_is_back(
    fusion: Fusion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "web.pcapng"
    with served(Ports(), tmp_path, monkeypatch) as (_, server), ExitStack() as later:

        def restart() -> None:
            while not (file.exists() and file.stat().st_size > 300):  # it has frames
                time.sleep(0.01)
            server.stop()
            later.enter_context(ServedVrm(server.port, server._add_others))

        with ThreadPoolExecutor() as other:
            restarted = other.submit(restart)
            arguments = ("net", "capture", "web-01", "--write", str(file), "--count", "5")
            said = fusion(*arguments, "--json")
            restarted.result()
    assert (said.document["frames"], said.document["hosts"]) == (5, ["cna-01", "cna-02", "cna-01"])


@TMUX
@TSHARK
def test_ctrl_c_leaves_a_complete_file(ports: Ports, tmp_path: Path) -> None:
    file = tmp_path / "web.pcapng"
    with terminal(tmp_path, width=120) as screen:
        command = f"net capture web-01 --write {file}; echo code=$?"
        screen.type(f"cd {Path.cwd()}; FUSION_HOME={tmp_path} {FUSION} {command}")
        screen.until(lambda text: "press Ctrl-C to stop" in text)
        screen.until(lambda _: file.exists() and len(read_valid(file)) == 3)
        screen.press("C-c")
        shown = screen.until(lambda text: "code=0" in text.replace("code=$?", ""))
    assert "3 frames from port web-01.0" in shown
    assert len(read_valid(file)) == 3


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("wb", "--write", "{}/x"), "port or VM 'wb' not found"),
        (("web-01", "--write", "{}"), "--write: {} is a folder; specify a file"),
        (("web-01", "--write", "{}/x", "--for", "soon"), "--for: 'soon' is not"),
        (("web-01", "--write", "{}/x", "--count", "-1"), "--count: -1 is below 0"),
    ],
)
def test_wrong_input_writes_nothing(
    ports: Ports, fusion: Fusion, tmp_path: Path, arguments: tuple[str, ...], sentence: str
) -> None:
    said = fusion("net", "capture", *(each.format(tmp_path) for each in arguments))
    assert (said.code, sentence.format(tmp_path) in said.err) == (2, True), said.err
    assert not (tmp_path / "x").exists()
