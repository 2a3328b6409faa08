"""Requests are carried out once, even if their callers stop waiting."""

from __future__ import annotations

import asyncio

import pytest

from cluster.roles.agent.host.commands import CommandKey, Commands
from cluster.roles.agent.host.host_group import PoweredOff
from fusion.errors import Refused


def key(request_id: str, host: str = "cna-01", incarnation: int = 1) -> CommandKey:
    return CommandKey(host, incarnation, request_id)


class Work:
    """Waits for its gate, then returns the number of its executions."""

    def __init__(self) -> None:
        self.gate = asyncio.Event()
        self.has_begun = asyncio.Event()
        self.begun = 0
        self.done = 0

    async def __call__(self) -> int:
        self.begun += 1
        self.has_begun.set()
        await self.gate.wait()
        self.done += 1
        return self.done


def test_a_repeated_request_joins_the_work_under_way() -> None:
    async def scenario() -> None:
        commands, work = Commands(), Work()
        callers = asyncio.gather(*(commands.run_once(key("r1"), work) for _ in range(3)))
        await work.has_begun.wait()
        work.gate.set()
        assert await callers == [1, 1, 1]
        assert await commands.run_once(key("r1"), work) == 1
        assert await commands.run_once(key("r2"), work) == 2
        assert await commands.run_once(key("r1", incarnation=2), work) == 3

    asyncio.run(scenario())


def test_a_request_continues_without_its_caller() -> None:
    async def scenario() -> None:
        commands, work = Commands(), Work()
        caller = asyncio.create_task(commands.run_once(key("r1"), work))
        await work.has_begun.wait()
        caller.cancel()
        with pytest.raises(asyncio.CancelledError):
            await caller
        work.gate.set()
        assert await commands.run_once(key("r1"), work) == 1
        assert work.begun == 1

    asyncio.run(scenario())


def test_a_refusal_is_kept_like_an_answer() -> None:
    async def scenario() -> None:
        commands, asked = Commands(), 0

        async def refuse() -> None:
            nonlocal asked
            asked += 1
            raise Refused("not now")

        for _ in range(2):
            with pytest.raises(Refused, match="not now"):
                await commands.run_once(key("r1"), refuse)
        assert asked == 1

    asyncio.run(scenario())


def test_power_loss_cancels_only_the_requests_of_that_host() -> None:
    async def scenario() -> None:
        commands, mine, neighbours = Commands(), Work(), Work()
        cut = asyncio.create_task(commands.run_once(key("r1"), mine))
        kept = asyncio.create_task(commands.run_once(key("r1", host="cna-02"), neighbours))
        await mine.has_begun.wait()
        await neighbours.has_begun.wait()
        commands.cancel("cna-01")
        with pytest.raises(PoweredOff):
            await cut
        neighbours.gate.set()
        assert await kept == 1
        assert mine.done == 0

    asyncio.run(scenario())


def test_only_the_last_answers_are_kept_but_all_work_under_way() -> None:
    async def scenario() -> None:
        commands, work = Commands(kept=2), Work()
        work.gate.set()
        for request in ("r1", "r2", "r3"):
            await commands.run_once(key(request), work)
        assert await commands.run_once(key("r3"), work) == 3
        assert await commands.run_once(key("r1"), work) == 4

        slow = Work()
        first = asyncio.create_task(commands.run_once(key("slow"), slow))
        await slow.has_begun.wait()
        for request in ("r5", "r6", "r7"):
            await commands.run_once(key(request), work)
        again = asyncio.create_task(commands.run_once(key("slow"), slow))
        slow.gate.set()
        assert (await first, await again) == (1, 1)

    asyncio.run(scenario())
