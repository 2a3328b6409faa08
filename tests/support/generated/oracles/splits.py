"""Writes and links of hosts, against the splits of pairs and pools that the truth calculates."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any
from unittest import mock

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.simulated.network.network import SimulatedNetwork
from tests.support.generated.findings import Findings
from tests.support.generated.periods import within
from tests.support.generated.truth import Truth


@dataclass
class Write:
    """Call by which the process of a host writes to an array or a pool."""

    sender: SimulatedNetwork
    array: str
    sent_s: float
    acknowledged_s: float | None = None


class _WatchedStub:
    def __init__(
        self, stub: Any, sender: SimulatedNetwork, array: str, writes: list[Write]
    ) -> None:
        self._stub, self._sender, self._array, self._writes = stub, sender, array, writes

    def __getattr__(self, name: str) -> Any:
        method, loop = getattr(self._stub, name), self._sender.fabric.loop

        async def watched(*arguments: Any, **options: Any) -> Any:
            write = Write(self._sender, self._array, loop.now_s)
            self._writes.append(write)
            reply = await method(*arguments, **options)
            write.acknowledged_s = loop.now_s
            return reply

        return watched if name in ("Write", "WriteTogether") else method


@contextmanager
def recording_writes() -> Iterator[list[Write]]:
    """Record the writes of all hosts in all worlds of the block."""
    writes: list[Write] = []
    stub_of = ArrayStubs.__getitem__

    def watched_stub(stubs: ArrayStubs, array: str) -> _WatchedStub:
        sender = stubs._network._network  # behind the firewall of the host
        return _WatchedStub(stub_of(stubs, array), sender, array, writes)

    with mock.patch.object(ArrayStubs, "__getitem__", watched_stub):
        yield writes


def check_splits(findings: Findings, truth: Truth, writes: list[Write]) -> None:
    fabric, run = truth.world.fabric, (0.0, truth.world.loop.now_s)
    for (host, served), periods in truth.cuts.expected.items():
        own = [
            it
            for it in writes
            if it.sender.fabric is fabric
            if it.array == served and it.sender.node == fabric.node_of(host)
        ]
        for from_s, to_s in periods:
            for write in (it for it in own if from_s < it.sent_s < to_s):
                holds = write.acknowledged_s is None or write.acknowledged_s >= to_s
                message = f"{host} wrote to {served} at {write.sent_s} s, cut off in {periods}"
                findings.expect("split.writes", holds, message)
    for host, served in sorted({*truth.cuts.expected, *truth.cuts.actual}):
        expected = within(truth.cuts.expected[host, served], run)
        actual = within(truth.cuts.actual[host, served], run)
        message = f"{host} was cut off from {served} in {actual}, not in {expected}"
        findings.expect("split.links", actual == expected, message)
