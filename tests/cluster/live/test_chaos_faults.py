"""Process faults are recorded and healed, here on processes in place of a datacenter's."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.live.chaos.injector import LiveInjector
from cluster.live.network.network import LiveNetwork
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.process_table import alive, identify, myself, stopped
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.run.saved_datacenter import save_datacenter
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, NotFound, Refused
from tests.support.launches.live_launch import datacenter_file, free_address

SLEEP = [sys.executable, "-c", "import time; time.sleep(600)"]
HANG = Fault(FaultKind.HOST_HANG, 0.0, 30.0, ("cna-01",))


@pytest.fixture
def child() -> Iterator[RecordedProcess]:
    with subprocess.Popen(SLEEP) as process:
        yield identify(process.pid, "cna-01")
        process.kill()


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, child: RecordedProcess) -> RunState:
    """Return a datacenter whose host cna-01 is ``child``; cna-02 has no process here."""
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    (tmp_path / "run").mkdir()
    save_datacenter(load(datacenter_file(tmp_path, "small")), tmp_path / "run")
    state = RunState(
        datacenter="small",
        folder=str(tmp_path / "run"),
        launcher=myself("launcher"),
        phase="up",
        addresses={"cna-01": free_address(), "cna-02": free_address(), "bmc": free_address()},
        processes=(child,),
    )
    state.save()
    return state


def dead() -> RecordedProcess:
    with subprocess.Popen([sys.executable, "-c", ""]) as process:
        pass
    return RecordedProcess(process.pid, "1", "fusion chaos")


def with_injector[T](run: RunState, play: Callable[[LiveInjector], Awaitable[T]]) -> T:
    async def session() -> T:
        network = LiveNetwork(run.addresses.__getitem__)
        try:
            return await play(LiveInjector(run, network))
        finally:
            await network.close()

    return asyncio.run(session())


@pytest.mark.parametrize("kind", FaultKind)
def test_every_kind_exists_in_the_live_world(run: RunState, kind: FaultKind) -> None:
    async def play(injector: LiveInjector) -> None:
        assert injector.offers(kind)

    with_injector(run, play)


def test_a_hang_stops_the_process_until_it_is_healed(run: RunState, child: RecordedProcess) -> None:
    async def play(injector: LiveInjector) -> None:
        name = await injector.inject(HANG)
        assert stopped(child)
        health = await injector.health(name)
        assert health.acting, health
        (written,) = injector.under_way()
        fault = replace(written.fault, at_s=HANG.at_s)
        assert (written.name, fault, written.victims) == (name, HANG, (child,))
        assert not written.left_behind
        await injector.heal(name)
        assert not stopped(child)
        assert injector.under_way() == []
        (healed,) = HealedFaults(Path(run.folder)).faults()
        assert (healed.kind, healed.at_s) == (HANG.kind, written.fault.at_s)

    with_injector(run, play)


def test_of_two_hangs_the_last_one_healed_wakes_the_process(
    run: RunState, child: RecordedProcess
) -> None:
    async def play(injector: LiveInjector) -> None:
        first, second = await injector.inject(HANG), await injector.inject(HANG)
        assert first != second
        await injector.heal(first)
        assert stopped(child)
        await injector.heal(second)
        assert not stopped(child)

    with_injector(run, play)


def test_a_process_that_was_woken_by_somebody_else_is_seen(
    run: RunState, child: RecordedProcess
) -> None:
    async def play(injector: LiveInjector) -> None:
        name = await injector.inject(HANG)
        os.kill(child.pid, signal.SIGCONT)
        assert not (await injector.health(name)).acting
        await injector.heal(name)

    with_injector(run, play)


def test_what_a_killed_runner_left_is_healed_by_the_next(
    run: RunState, child: RecordedProcess
) -> None:
    FaultRegistry(Path(run.folder)).add(WrittenFault("", HANG, dead(), (child,), 60.0))
    os.kill(child.pid, signal.SIGSTOP)

    async def play(injector: LiveInjector) -> None:
        mine = await injector.inject(HANG)
        (healed,) = await injector.heal_left()
        assert healed.failure == ""
        assert stopped(child)  # by the other fault, which is still under way
        assert [each.name for each in injector.under_way()] == [mine]
        await injector.heal(mine)
        assert not stopped(child)

    with_injector(run, play)


def test_what_cannot_be_undone_is_told_and_stays_written_down(run: RunState) -> None:
    crash = Fault(FaultKind.HOST_CRASH, 0.0, 30.0, ("cna-02",))
    FaultRegistry(Path(run.folder)).add(
        WrittenFault("", crash, dead(), (), 60.0)
    )  # there is no power control here

    async def play(injector: LiveInjector) -> None:
        (healed,) = await injector.heal_left()
        assert healed.failure == "the BMC isn't responding"
        assert len(injector.under_way()) == 1

    with_injector(run, play)


def test_nothing_is_left_of_a_fault_that_cannot_begin(run: RunState) -> None:
    async def play(injector: LiveInjector) -> None:
        with pytest.raises(Refused, match="cna-02 has no running process"):
            await injector.inject(Fault(FaultKind.HOST_HANG, 0.0, 1.0, ("cna-01", "cna-02")))
        with pytest.raises(NotFound, match="component 'cna-99' not found"):
            await injector.inject(Fault(FaultKind.HOST_HANG, 0.0, 1.0, ("cna-99",)))
        assert injector.under_way() == []

    with_injector(run, play)
    assert not stopped(run.processes[0])


def test_a_role_that_crashes_is_dead_at_once(run: RunState, child: RecordedProcess) -> None:
    fault = Fault(FaultKind.VRM_CRASH, 0.0, 1.0, ("cna-01",))  # any process will do

    async def play(injector: LiveInjector) -> None:
        name = await injector.inject(fault)
        assert not alive(child)
        assert (await injector.health(name)).acting

    with_injector(run, play)


def test_a_role_crashes_again_before_its_process_is_back(run):
    fault = Fault(FaultKind.VRM_CRASH, 0.0, 1.0, ("cna-01",))

    async def play(injector):
        healing = asyncio.create_task(injector.heal(await injector.inject(fault)))
        second = asyncio.create_task(injector.inject(fault))
        await asyncio.sleep(0)  # both have begun
        replace(run, processes=(identify(restarted.pid, "cna-01"),)).save()
        await healing
        assert (await injector.health(await second)).acting
        assert restarted.wait() == -signal.SIGKILL

    with subprocess.Popen(SLEEP) as restarted:
        try:
            with_injector(run, play)
        finally:
            restarted.kill()


def test_a_damaged_record_is_told_with_its_file(run: RunState) -> None:
    book = FaultRegistry(Path(run.folder))
    written = book.add(WrittenFault("", HANG, None, ()))
    assert FaultRegistry(Path(run.folder)).faults() == [written]
    file = book.folder / f"{written.name}.json"
    file.write_text(json.dumps({"fault": {}}), encoding="utf-8")
    with pytest.raises(FusionError, match=rf"{file}: damaged"):
        book.faults()


def test_records_hold_every_kind_of_parameters(run: RunState) -> None:
    cut = Fault(
        FaultKind.PARTITION, 0.0, 5.0, ("cna-01",), LinkCut(peers=("vrm",), planes=("storage",))
    )
    book = FaultRegistry(Path(run.folder))
    first, second = (
        book.add(WrittenFault("", cut, None, ())),
        book.add(WrittenFault("", HANG, dead(), ())),
    )
    assert book.faults() == [first, second]
    assert [each.left_behind for each in book.faults()] == [False, True]
    book.remove(first.name)
    assert book.faults() == [second]
    with pytest.raises(NotFound, match=first.name):
        book.fault(first.name)


def test_a_fault_that_has_failed_to_begin_is_not_kept_for_a_repetition(run: RunState) -> None:
    reboot = Fault(FaultKind.REBOOT, 0.0, 0.0, ("cna-02",))  # power control does not answer
    with pytest.raises(FusionError, match="the BMC isn't responding"):
        with_injector(run, lambda injector: injector.inject(reboot))
    assert (FaultRegistry(Path(run.folder)).faults(), HealedFaults(Path(run.folder)).faults()) == (
        [],
        (),
    )
