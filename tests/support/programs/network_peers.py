"""Launched datacenter whose VMs run ``network_peer``."""

from __future__ import annotations

import json
import os
import socket
import sys
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import cycle
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from cluster import Datacenter
from cluster.programs.client import SupervisorClient
from cluster.programs.permission import check_machine
from fusion.errors import Refused
from tests.support.launches.live_launch import becomes, brought_up
from tests.support.programs import network_peer

CLIENT = "client"
PROGRAM = {
    "run": [sys.executable, "-I", "-S", network_peer.__file__],
    "ready": {"tcp": network_peer.SINK_PORT},
}

#: Sender, receiver, protocol and port.
Attempt = tuple[str, str, str, int]

#: Each attempt with datagrams sends from the next of these. A reused port would continue an
#: earlier exchange, which new rules don't affect.
_SOURCE_PORTS = range(10_000, 32_000)


class Peers:
    def __init__(self, dc: Datacenter, supervisor: SupervisorClient) -> None:
        self.dc = dc
        self.supervisor = supervisor
        self._source_ports = cycle(_SOURCE_PORTS)

    def ask(self, vm: str, *request: object) -> Any:
        """Return the result of a function of ``network_peer`` in a VM, or among the clients."""
        if vm == CLIENT:
            run = [*PROGRAM["run"], json.dumps(request)]
            return json.loads(
                self.supervisor.ask("check", run=run, folder="/", timeout_s=60)["output"]
            )
        with self._sent(vm, request) as opened:
            return json.load(opened.makefile())

    @contextmanager
    def _sent(self, vm: str, request: Sequence[object]) -> Iterator[socket.socket]:
        folder = os.open(self.supervisor.places.data(vm), os.O_RDONLY)
        with socket.socket(socket.AF_UNIX) as opened:
            opened.connect(f"/proc/self/fd/{folder}/requests")
            os.close(folder)
            opened.sendall(f"{json.dumps(request)}\n".encode())
            yield opened

    def tried(self, expected: Mapping[Attempt, bool], *, hold: bool = False) -> dict[Attempt, bool]:
        """Return the outcomes of real attempts."""
        source_ports = {attempt: next(self._source_ports) for attempt in expected}

        def of(sender: str) -> dict[Attempt, bool]:
            own = [each for each in expected if each[0] == sender]
            arguments = [(it[1:], expected[it], hold, source_ports[it]) for it in own]
            found = self.ask(sender, "reach_all", arguments)
            return dict(zip(own, found, strict=True))

        with ThreadPoolExecutor() as threads:
            parts = threads.map(of, {each[0] for each in expected})
            return {attempt: worked for part in parts for attempt, worked in part.items()}

    def wait_until_ready(self, vm: str) -> None:
        def states() -> dict[str, str]:
            return {it["vm"]: it["state"] for it in self.supervisor.ask("status")["guests"]}

        becomes(lambda: states().get(vm), "ready")

    def follow_revision(self) -> None:
        """Wait until the rules are those of the VRM's configuration."""
        revision = self.dc.net.revision
        becomes(lambda: self.supervisor.ask("switch")["revision"] >= revision, True)


@contextmanager
def launched_peers(folder: Path, file: Mapping[str, object]) -> Iterator[Peers]:
    """Launch the datacenter ``file``, or skip the test if this machine cannot."""
    try:
        check_machine()
    except Refused as why:
        pytest.skip(str(why))
    (folder / "peers.yaml").write_text(json.dumps(file))
    with (
        brought_up(folder, str(folder / "peers.yaml"), "--run-programs") as launched,
        mock.patch.dict(os.environ, {"FUSION_HOME": str(launched.home)}),
        Datacenter.connect() as dc,
    ):
        yield Peers(dc, SupervisorClient(Path(launched.state.folder)))
