"""The loss of a Ray node has begun once its hosts are known to be off."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.live.chaos.nodes import NodeLosses
from cluster.live.run.machines import RAYLET
from cluster.live.run.run_state import RecordedProcess


@pytest.mark.parametrize(
    ("unnoticed", "living", "has_begun"),
    [("", "", True), ("vrm-2", "", True), ("cna-03", "", False), ("", "vrm-2", False)],
)
def test_roles_must_be_dead_but_only_hosts_noticed(unnoticed, living, has_begun):
    victims = [RecordedProcess(what=it, pid=1, started="1") for it in (RAYLET, "cna-03", "vrm-2")]
    lookup = SimpleNamespace(
        run=SimpleNamespace(nodes={"vrm": ["vrm-1", "vrm-2"]}),
        sharing=lambda name: {name},
        recorded=lambda: [each for each in victims if each.what == unnoticed],
        alive=lambda process: process.what == living,
        until=AsyncMock(),
    )
    asyncio.run(NodeLosses(lookup, AsyncMock(), Mock()).begin(SimpleNamespace(victims=victims)))
    is_reached = lookup.until.call_args.args[0]
    assert is_reached() == has_begun
