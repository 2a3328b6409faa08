"""The shared clock with a keeper that runs: timers, limits of calls, and the control of time."""

import asyncio
import contextvars
import os
import subprocess
import sys
from contextlib import asynccontextmanager
from dataclasses import replace

import grpc
import pytest

from cluster.live.launch.time_service import TimeService
from cluster.live.network.network import LiveNetwork
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.time_control import TimeControl
from cluster.live.timing import membership, shared_clock
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.keeper import keep_time
from cluster.live.timing.members import MemberKind
from cluster.live.timing.page import TimePage
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import SharedClock, clock_of
from cluster.live.timing.status import status_of
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.rpc.services import add_services
from cluster.runtime.parties import BMC
from fusion.errors import InvalidInput, Refused
from tests.support.launches.live_launch import free_address

SPEED = 5.0


@pytest.fixture
def run(tmp_path):
    TimePage.create(tmp_path, SPEED)
    return RunState("lab", str(tmp_path), myself("launcher"), "up", addresses={BMC: free_address()})


@asynccontextmanager
async def serving(run, clock):
    async def never(*_):
        await asyncio.Event().wait()

    def register(server):
        add_services(server, TimeService("lab", clock))
        handlers = {"Never": grpc.unary_unary_rpc_method_handler(never)}
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("s", handlers)])

    network = LiveNetwork(run.addresses.__getitem__, clock)
    server = await network.serve(BMC, register)
    is_shared = isinstance(clock, SharedClock)
    keeping = asyncio.create_task(keep_time(clock.page) if is_shared else asyncio.sleep(0))
    try:
        yield network.channel(BMC).unary_unary("/s/Never")
    finally:
        keeping.cancel()
        await network.close()
        await server.stop()


def test_timers_and_limits_of_calls_wait_in_a_pause_and_patience_does_not(run):
    async def scenario():
        clock, control = clock_of(run), TimeControl(run)
        async with serving(run, clock) as never:
            async with control.held() as status:
                assert (status.paused, status.reached_speed) == (True, 0.0)
                waits = [
                    asyncio.ensure_future(it) for it in (clock.sleep(0.1), never(b"", timeout=0.1))
                ]
                with pytest.raises(TimeoutError):
                    async with Patience(clock).timeout(0.3):
                        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
                assert (await control.resume()).now_s == status.now_s == clock.now()
            slept, late = await asyncio.gather(*waits, return_exceptions=True)
            assert (slept, late.code()) == (None, grpc.StatusCode.DEADLINE_EXCEEDED)
            assert clock.now() >= status.now_s + 0.1

    asyncio.run(scenario())


def test_time_stands_still_until_the_last_hold_has_ended(run):
    async def scenario():
        clock, control = clock_of(run), TimeControl(run)
        async with serving(run, clock):
            async with control.held() as status:
                async with control.held():
                    pass
                while clock.page.holds > 1:  # noqa: ASYNC110 - the server notices the end
                    await asyncio.sleep(0.01)
                assert (control.status().paused, clock.now()) == (True, status.now_s)
            await clock.sleep(0.1)

    asyncio.run(scenario())


def test_a_speed_is_set_also_in_a_pause_and_a_wrong_one_changes_nothing(run):
    async def scenario():
        control = TimeControl(run)
        async with serving(run, clock_of(run)):
            assert (await control.set_speed(20.0)).speed == 20.0
            await control.pause()
            async with control.held():
                assert (await control.set_speed(0.5)).speed == 0.5
            for wrong in (0.0, 1001.0, float("nan")):
                with pytest.raises(InvalidInput, match=r"must be from 0\.01 to 1000"):
                    await control.set_speed(wrong)
            assert (control.status().speed, control.status().paused) == (0.5, True)

    asyncio.run(scenario())


def test_several_machines_refuse_every_change(run):
    async def scenario():
        control = TimeControl(replace(run, folder=""))
        async with serving(run, LiveClock(0.0, 1.0)):
            for change in (control.pause, control.resume, lambda: control.set_speed(2.0)):
                with pytest.raises(Refused, match="runs on several machines"):
                    await change()
            assert control.status().follows_wall_clock

    asyncio.run(scenario())


def test_timers_run_in_order_and_in_their_context_and_survive_an_exception(run):
    variable, seen = contextvars.ContextVar("variable"), []

    async def scenario():
        clock = clock_of(run)
        asyncio.get_running_loop().set_exception_handler(lambda _, it: seen.append("failure"))
        async with serving(run, clock):
            clock.call_later(0.0, lambda: 1 / 0)
            for name, after_s in (("late", 0.3), ("cancelled", 0.1), ("early", 0.1)):
                variable.set(name)
                timer = clock.call_later(after_s, lambda: seen.append(variable.get()))
                if name == "cancelled":
                    timer.cancel()
            await clock.sleep(0.3)

    asyncio.run(scenario())
    assert seen == ["failure", "early", "late"]


def test_time_waits_for_a_start_only_after_its_fault_and_until_the_process_joins(run, monkeypatch):
    monkeypatch.setattr(membership, "START_S", 0.0)

    async def scenario():
        clock, is_kept_down = clock_of(run), True
        async with serving(run, clock):
            with clock.wait_for_start("vrm", lambda: is_kept_down):
                await clock.sleep(4.0)
                is_kept_down = False
                while status_of(clock).waits_for != "vrm":  # noqa: ASYNC110
                    await asyncio.sleep(0.01)
                with clock.join("vrm"):
                    await clock.sleep(4.0)
                    assert [each.kind for each in clock.page.members] == [MemberKind.LOOP]

    asyncio.run(scenario())


def test_commands_do_not_wait_for_the_time_of_a_datacenter_that_has_ended(run, monkeypatch):
    monkeypatch.setattr(shared_clock, "_ENDED_AFTER_S", 0.0)
    assert clock_of(run).now() == 0.0
    clock = clock_of(replace(run, launcher=RecordedProcess(os.getpid(), "earlier", "launcher")))
    asyncio.run(clock.sleep(0.1))
    assert clock.now() >= 0.1


def test_a_damaged_page_is_noticed(run, tmp_path):
    file = TimePage(tmp_path).file
    file.write_bytes(b"\1" * file.stat().st_size)
    with pytest.raises(ValueError, match="damaged"):
        TimePage(tmp_path)


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
@pytest.mark.parametrize("work", ["while True: pass", "import time; time.sleep(600)"])
def test_a_stopwatch_counts_computing_and_sleeping(work):
    async def until_counted(watch):
        while watch.read_s() < 0.1:  # noqa: ASYNC110
            await asyncio.sleep(0.01)

    with subprocess.Popen([sys.executable, "-S", "-c", work]) as process:
        try:
            watch = ProcessStopwatch(process.pid)
            asyncio.run(until_counted(watch))
            assert watch.read_s() >= 0.1
        finally:
            process.kill()
