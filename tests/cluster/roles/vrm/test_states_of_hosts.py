"""Desired states reach a host one after another, so that the latest one stays."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable
from cluster.rpc.v1.agent_pb2 import DiscardVmsRequest


class Host:
    name, incarnation, session = "cna-01", 1, 1


class SlowClient(AgentClient):
    """Client of a host that answers when ``gate`` opens, and not at all the first time."""

    async def _call(self, host: Any, method: Any, request: Any, **_: Any) -> Any:
        self.sent.append(request.vm[0])
        await self.gate.wait()
        if len(self.sent) == 1:
            raise AgentUnavailable("the host fell silent")


def test_a_state_waits_for_the_answer_to_earlier_ones() -> None:
    async def scenario() -> None:
        async with asyncio.TaskGroup() as tasks:
            core: Any = SimpleNamespace(interval_s=1.0, generation=1, spawn=tasks.create_task)
            network: Any = None
            client = SlowClient(core, network=network, seed=1, lost=lambda host, why: None)
            client.sent, client.gate = [], asyncio.Event()
            host: Any = Host()
            for state in ("on", "off", "on again"):
                client.send_state(host, lambda channel: channel, DiscardVmsRequest(vm=[state]))
            await asyncio.sleep(0)
            await asyncio.sleep(0)
            assert client.sent == ["on"]
            client.gate.set()
        assert client.sent == ["on", "off", "on again"]

    asyncio.run(scenario())
