"""Signal for which the loops of an agent wait, with and without a time limit."""

from __future__ import annotations

import asyncio

from cluster.roles.agent.host.schedule import Signal
from cluster.simulated.time.clock import SimulatedClock
from cluster.simulated.time.loop import VirtualLoop


def waited(set_at_s: float | None, until_s: float) -> tuple[bool, bool, float]:
    """Return the result of a wait, that of the next one at once, and the time of the first."""
    loop = VirtualLoop()  # type: ignore[abstract]
    clock, news = SimulatedClock(loop), Signal()

    async def wait() -> tuple[bool, bool, float]:
        if set_at_s is not None:
            clock.call_later(set_at_s, news.set)
        first, over_s = await news.wait_until(clock, until_s), clock.now()
        return first, await news.wait_until(clock, over_s), over_s

    try:
        result: tuple[bool, bool, float] = loop.run_until_complete(wait())
        return result
    finally:
        loop.close()


def test_a_signal_ends_a_wait_at_once_and_is_reset() -> None:
    assert waited(set_at_s=2.0, until_s=5.0) == (True, False, 2.0)


def test_without_a_signal_a_wait_ends_at_its_limit() -> None:
    assert waited(set_at_s=None, until_s=5.0) == (False, False, 5.0)
    assert waited(set_at_s=6.0, until_s=5.0) == (False, False, 5.0)


def test_an_earlier_signal_ends_a_wait_at_once() -> None:
    loop = VirtualLoop()  # type: ignore[abstract]
    clock, news = SimulatedClock(loop), Signal()

    async def wait() -> list[bool]:
        news.set()
        said = [await news.wait_until(clock, 5.0)]
        news.set()
        news.clear()
        return [*said, await news.wait_until(clock, 5.0)]

    assert loop.run_until_complete(wait()) == [True, False]
    assert clock.now() == 5.0
    loop.close()


def test_a_wait_that_is_cancelled_leaves_no_timer() -> None:
    loop = VirtualLoop()  # type: ignore[abstract]
    clock, news = SimulatedClock(loop), Signal()

    async def wait() -> bool:
        task = asyncio.ensure_future(news.wait_until(clock, 5.0))
        await clock.sleep(1.0)
        task.cancel()
        await asyncio.wait([task])
        news.set()  # no task is woken
        return await news.wait_until(clock, 9.0) and task.cancelled()

    assert loop.run_until_complete(wait())
    assert clock.now() == 1.0
    loop.close()


def test_a_wait_without_a_limit_ends_at_each_signal() -> None:
    loop = VirtualLoop()  # type: ignore[abstract]
    clock, news = SimulatedClock(loop), Signal()

    async def wait() -> list[float]:
        woken_s = []
        for set_at_s in (2.0, 5.0):
            clock.call_later(set_at_s, news.set)
        for _ in range(2):
            await news.wait()
            woken_s.append(clock.now())
        return woken_s

    assert loop.run_until_complete(wait()) == [2.0, 5.0]
    loop.close()
