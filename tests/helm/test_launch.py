"""The launcher's pod begins only once all Ray nodes are there, and says what it waits for."""

from __future__ import annotations

import asyncio
import os
import socket
import sys
import time
from collections.abc import Sequence
from typing import Any
from unittest.mock import create_autospec

import pytest

from cluster.live.launch import ray_address
from cluster.live.launch.launcher import _parser as launcher_parser
from cluster.live.launch.ray_address import RayAddress
from cluster.live.launch.ray_connection import RayConnection
from fusion.errors import FusionError, Refused
from tests.helm.chart import container, pod_templates, rendered
from tests.helm.scripts import program
from tests.support.stand_ins import stands_in_for

launch: Any = program("launch")

HEAD = RayAddress("10.0.0.1:6379", "--ray-address", asks_for_token=True)


@stands_in_for(RayConnection)
class FakeRay:
    """A Ray whose nodes join one look after the other."""

    def __init__(self, counts: Sequence[int]) -> None:
        self._counts = list(counts)
        self.samples = 0
        self.left = False

    async def join(self, where: RayAddress, namespace: str) -> None:
        assert where == HEAD

    async def nodes(self) -> list[object]:
        count = self._counts[min(self.samples, len(self._counts) - 1)]
        self.samples += 1
        return [object()] * count

    async def leave(self) -> None:
        self.left = True


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(launch, "POLL_S", 0.0)


def wait_for(world: FakeRay, wanted: int, patience_s: float = 60.0) -> None:
    deadline = time.monotonic() + patience_s
    asyncio.run(launch.until_joined(world, HEAD, wanted, deadline))


def test_it_waits_for_every_node_and_lets_go_of_ray(capsys: pytest.CaptureFixture[str]) -> None:
    world = FakeRay([1, 1, 2, 3])
    wait_for(world, 3)
    assert world.samples == 4
    assert world.left
    assert capsys.readouterr().out.splitlines() == [
        "1 of 3 Ray nodes have joined",
        "2 of 3 Ray nodes have joined",
        "all 3 Ray nodes have joined",
    ]


def test_nodes_that_never_come_are_said() -> None:
    world = FakeRay([2])
    with pytest.raises(FusionError, match="2 of 3 Ray nodes joined in time; find out why"):
        wait_for(world, 3, patience_s=-1.0)
    assert world.left


def test_a_head_that_never_answers_is_said() -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        with pytest.raises(Refused, match=f"no Ray cluster is responding at {address}"):
            launch.until_answered(address, time.monotonic() - 1.0)


def test_it_becomes_fusion_up(monkeypatch: pytest.MonkeyPatch) -> None:
    one = container(pod_templates(rendered())["head"], "launcher")
    said = [word.replace("$(POD_IP)", "10.0.0.1") for word in one["args"]]
    become: list[list[str]] = []
    monkeypatch.setattr(sys, "argv", ["launch.py", *said])
    monkeypatch.setattr(ray_address, "probe", create_autospec(ray_address.probe, return_value=HEAD))
    monkeypatch.setattr(launch, "RayConnection", lambda: FakeRay([3]))
    monkeypatch.setattr(os, "execvp", lambda _, command: become.append(command))
    launch.main()
    ((fusion, up, *rest),) = become
    assert (fusion, up) == ("fusion", "up")
    options = launcher_parser().parse_args(rest)  # what `fusion up` hands on
    assert options.source == "/etc/fusion/launch/datacenter.yaml"
    assert options.ray_address == "10.0.0.1:6379"
