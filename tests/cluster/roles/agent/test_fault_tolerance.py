"""Fault-tolerant pairs of two agents: nothing that a client was answered is ever lost."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from random import Random
from statistics import fmean

import pytest

from cluster.roles.agent.migration.stream import FEW_PAGES
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.runtime.network import Plane
from fusion.availability.fault_tolerance.overhead import overhead
from fusion.availability.fault_tolerance.primary import Phase
from fusion.migration.wire import Path
from fusion.settings.guest_memory import WriteSet
from fusion.vms.states import VmState
from tests.support.availability.fault_tolerance_world import (
    ALONE,
    BEFORE,
    INTERVAL_S,
    PAIR,
    PAIRED,
    TAKEN,
    TIMEOUT_S,
    Failure,
    PairWorld,
    protected,
)
from tests.support.migration import agent_migration_world
from tests.support.migration.agent_migration_world import DESTINATION, SLOW, SOURCE, VM, migrating
from tests.support.storage.storage_world import LEASE_S, RENEWAL_S, SAN_1, SAN_2
from tests.support.worlds.virtual_time import in_virtual_time, until


def test_a_standby_continues_with_entries_in_memory() -> None:
    async def run() -> None:
        async with protected() as world:
            assert world.array_epoch() == PAIRED
            for number in range(1, 4):
                assert 0 < await world.append(number) < 2 * INTERVAL_S
            killed_s = world.clock.now()
            world.process.kill()
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            assert world.clock.now() - killed_s < TIMEOUT_S + 0.2
            assert await world.entries() == [1, 2, 3]
            assert world.array_epoch() == TAKEN
            assert world.states_at(world.other) == {VM: VmState.RUNNING}
            assert world.expected_bytes() == 0
            assert world.gateway.announced == [(1, DESTINATION, TAKEN)]

    in_virtual_time(run())


def test_a_protected_guest_gets_less_done() -> None:
    """Its pauses take part of its time, until the pair ends."""

    async def run() -> None:
        async with protected() as world:
            world.agent.add_load(SOURCE, 1, 100.0)

            async def speed() -> float:
                await world.clock.sleep(2.5)
                view = world.agent.view.vms
                return float(view.cpu_used_mhz[0] / view.cpu_demand_mhz[0])

            assert 0.9 < await speed() < 0.98
            await world.agent.pairs.end(SOURCE, PAIR)
            assert await speed() == 1.0

    in_virtual_time(run())


def test_standbys_compare_a_sample_of_the_pages() -> None:
    """The few of a checkpoint come in one message with their data."""

    async def run() -> None:
        async with protected(PairWorld(sample=0.01)) as world:
            before = world.standby._reader.checked_pages
            for number in range(1, 6):
                await world.append(number)
            assert before + 5 <= world.standby._reader.checked_pages < before + 5 * FEW_PAGES

    in_virtual_time(run())


@pytest.mark.parametrize("written_bytes_s", [10 << 20, 1 << 30])
def test_answers_wait_as_long_as_the_forecast_says(
    written_bytes_s: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """For half an interval, the pause and the transfer, however long the guest was idle before. A
    guest that writes faster than its network carries has longer intervals.
    """
    memory = replace(
        agent_migration_world.MEMORY, write_sets=(WriteSet(64 << 20, written_bytes_s),)
    )
    monkeypatch.setattr(agent_migration_world, "MEMORY", memory)

    async def run() -> None:
        async with protected() as world:
            guest, agent = world.primary.request.copying, world.agent.migrations.context
            expected = overhead(
                guest.spec.memory,
                guest.spec.memory_bytes,
                INTERVAL_S,
                pace=agent.host_group.write_pace(SOURCE, 1),
                path=Path(SLOW / 8),
                round_trip_s=0.0005,
                compression=guest.settings.compression,
            )
            await world.clock.sleep(2.0)
            delays_s = []
            for number in range(1, 51):  # at instants that are spread evenly over the interval
                idle_s = 0.1 if number % 10 else 20.0
                await world.clock.sleep(idle_s + expected.interval_s * (0.618 * number % 1))
                delays_s.append(await world.append(number))
            assert fmean(delays_s) == pytest.approx(expected.latency_s, rel=0.1)
            assert max(delays_s) < 2.2 * expected.interval_s
            figures = world.primary.figures_message()
            assert figures.interval_s == pytest.approx(expected.interval_s, rel=0.1)

    in_virtual_time(run())


def test_a_primary_goes_on_without_its_standby() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.other_process.kill()
            assert await world.append(2) < 2 * TIMEOUT_S
            await until(lambda: world.phase is Phase.ALONE, "the end of the pair")
            assert world.array_epoch() == ALONE
            assert await world.append(3) == 0.0
            assert await world.entries(SOURCE) == [1, 2, 3]

    in_virtual_time(run())


def test_one_host_has_the_vm_if_both_are_cut_off_from_each_other() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.cut(DESTINATION)
            await until(lambda: world.phase.ended and world.phase_there.ended, "the end")
            assert sorted([world.phase.name, world.phase_there.name]) == ["ALONE", "LOST"]
            on = SOURCE if world.phase is Phase.ALONE else DESTINATION
            assert await world.entries(on) == [1]

    in_virtual_time(run())


def test_a_primary_that_slept_drops_its_copy() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.process.hang()
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            await world.append(2, on=DESTINATION)
            world.process.wake()
            with pytest.raises(Failure):
                await world.append(3)
            await until(lambda: world.phase is Phase.LOST, "the end of the pair")
            assert world.copy() is None
            assert await world.entries() == [1, 2]

    in_virtual_time(run())


def test_a_primary_that_slept_answers_no_read_of_what_was_replaced() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.process.hang()
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            await world.append(2, on=DESTINATION)
            world.process.wake()
            with pytest.raises(Failure):
                await world.entries(SOURCE)

    in_virtual_time(run())


def test_a_standby_that_has_requested_the_vm_acknowledges_nothing_more() -> None:
    async def run() -> None:
        async with protected(PairWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.append(1)
            world.process.hang()
            await world.standby.state.next_change()
            assert world.phase_there is Phase.CHANGING
            world.arrays["san-2"].kill()  # so that the takeover lasts
            world.process.wake()
            with pytest.raises(Failure):
                await world.append(2)
            await world.array_up("san-2")
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            assert await world.entries() == [1]

    in_virtual_time(run())


def test_an_array_remembers_its_decision() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.other_process.hang()
            world.cut(DESTINATION)  # so that it is not told of the end
            await until(lambda: world.phase is Phase.ALONE, "the end of the pair")
            world.cut("san-1", plane=Plane.STORAGE)
            world.arrays["san-1"].kill()
            await world.array_up()
            world.other_process.wake()
            await until(lambda: world.phase_there.ended, "the end of the standby")
            assert world.phase_there is Phase.LOST

    in_virtual_time(run())


def test_a_standby_that_slept_drops_its_copy() -> None:
    async def run() -> None:
        async with protected(PairWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.append(1)
            world.other_process.hang()
            world.cut(DESTINATION)  # so that it is not told of the end
            await until(lambda: world.phase is Phase.ALONE, "the end of the pair")
            world.other_process.wake()
            await until(lambda: world.phase_there is Phase.LOST, "the end of the standby")
            await world.clock.sleep(LEASE_S)
            await world.append(2)
            assert await world.entries(SOURCE) == [1, 2]

    in_virtual_time(run())


def test_a_standby_that_misses_an_array_does_not_take_over() -> None:
    async def run() -> None:
        async with protected(PairWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.append(1)
            world.cut("san-2", of="chassis-2")
            world.process.hang()
            await world.clock.sleep(2 * TIMEOUT_S)
            world.process.wake()
            await world.append(2)
            assert await world.entries(SOURCE) == [1, 2]

    in_virtual_time(run())


def test_a_primary_keeps_the_vm_if_the_answer_of_its_array_is_late() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.other_process.kill()
            await world.primary.state.next_change()
            assert world.phase is Phase.CHANGING
            world.fabric.wires.cut("san-1", "chassis-1", Plane.STORAGE)
            await world.clock.sleep(1.5 * RENEWAL_S)
            assert world.array_epoch() == ALONE
            world.arrays["san-1"].kill()  # it is asked again, and has to give the same answer
            await world.array_up()
            world.fabric.wires.mend("san-1", "chassis-1", Plane.STORAGE)
            await until(lambda: world.phase is Phase.ALONE, "the end of the pair")
            await world.append(2)
            assert await world.entries(SOURCE) == [1, 2]

    in_virtual_time(run())


def test_a_takeover_waits_for_an_array_that_fails_meanwhile() -> None:
    async def run() -> None:
        async with protected(PairWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.append(1)
            world.process.kill()
            await world.standby.state.next_change()
            assert world.phase_there is Phase.CHANGING
            world.arrays["san-2"].kill()
            await world.clock.sleep(2 * LEASE_S)
            assert world.phase_there is Phase.CHANGING
            await world.array_up("san-2")
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            await world.append(2, on=DESTINATION)
            assert await world.entries() == [1, 2]

    in_virtual_time(run())


def test_a_standby_that_dies_during_the_first_copy_changes_nothing() -> None:
    async def run() -> None:
        async with migrating(PairWorld()) as world:
            assert isinstance(world, PairWorld)
            await world.orders.ProtectVm(world.protection())
            await world.clock.sleep(0.2)
            assert world.phase is Phase.COPYING
            world.other_process.kill()
            await until(lambda: world.phase is Phase.ALONE, "the end of the pair")
            assert world.array_epoch() == BEFORE
            assert await world.append(1) < 0.01

    in_virtual_time(run())


def test_clients_read_only_what_the_standby_has() -> None:
    async def run() -> None:
        async with protected() as world:
            appended = asyncio.ensure_future(world.append(1))
            await world.clock.sleep(0.002)
            read = asyncio.ensure_future(world.entries(SOURCE))
            await world.clock.sleep(0.002)
            world.process.kill()
            answers = await asyncio.gather(appended, read, return_exceptions=True)
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            shown = answers[1] if isinstance(answers[1], list) else []
            assert set(shown) <= set(await world.entries())

    in_virtual_time(run())


def test_a_volume_has_only_what_the_standby_has() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            appended = asyncio.ensure_future(world.append(2, disk=True))
            await world.clock.sleep(0.004)
            world.process.kill()
            await asyncio.gather(appended, return_exceptions=True)
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            facts = world.roles["san-1"].facts
            assert facts is not None
            assert len(facts.entries(0)) == len(await world.entries())

    in_virtual_time(run())


def test_a_standby_resumes_a_whole_checkpoint() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            await world.clock.sleep(2 * INTERVAL_S)
            received = world.standby._reader.messages
            appended = asyncio.ensure_future(world.append(2))
            while world.standby._reader.messages == received:
                await world.clock.sleep(0.0005)
            world.process.kill()
            await asyncio.gather(appended, return_exceptions=True)
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            sent = {each.migration: each.digest for each in world.agent.memory_digests.left}
            resumed = world.other.memory_digests.arrived[-1]
            assert resumed.digest == sent[resumed.migration]

    in_virtual_time(run())


def test_a_stopped_vm_is_not_continued() -> None:
    async def run() -> None:
        async with protected() as world:
            order = pb.StopVmRequest(command=world.command(SOURCE), vm=VM)
            await world.orders.StopVm(order)
            assert world.array_epoch() == ALONE
            await until(lambda: world.phase_there is Phase.LOST, "the end of the standby")
            assert world.expected_bytes() == 0
            assert world.states_at(world.other) == {}

    in_virtual_time(run())


def test_durable_entries_are_on_the_volume() -> None:
    async def run() -> None:
        async with protected() as world:
            assert 0 < await world.append(1, disk=True) < 2 * INTERVAL_S
            facts = world.roles["san-1"].facts
            assert facts is not None
            assert len(list(facts.entries(0))) == 1

    in_virtual_time(run())


def test_a_pair_needs_a_running_vm_with_one_standby() -> None:
    async def run() -> None:
        async with protected() as world:
            again = world.protection()
            again.pair, again.domain.epoch = "p-2", PAIRED
            again.epoch_paired, again.epoch_alone, again.epoch_taken = 8, 9, 10
            with pytest.raises(Failure, match="already has a standby"):
                await world.orders.ProtectVm(again)
            again.standby = SOURCE
            again.command.CopyFrom(world.command(SOURCE))
            with pytest.raises(Failure, match="on a different host"):
                await world.orders.ProtectVm(again)

    in_virtual_time(run())


def test_a_quiet_pair_lasts() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.clock.sleep(10 * TIMEOUT_S)
            assert world.phase is world.phase_there is Phase.PROTECTED

    in_virtual_time(run())


def test_writes_that_a_primary_did_not_finish_are_repeated() -> None:
    async def run() -> None:
        async with protected(PairWorld(arrays=(SAN_1, SAN_2))) as world:
            facts = world.roles["san-1"].facts
            assert facts is not None
            await world.append(1)
            await world.append(2)
            assert facts.entries(0) == []
            world.process.kill()
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            assert len(facts.entries(0)) == 2
            assert [world.array_epoch(array) for array in ("san-1", "san-2")] == [TAKEN, TAKEN]

    in_virtual_time(run())


def test_a_standby_takes_over_if_its_primary_loses_an_array() -> None:
    async def run() -> None:
        async with protected(PairWorld(arrays=(SAN_1, SAN_2))) as world:
            await world.append(1)
            world.cut("san-2")
            await until(lambda: world.phase_there is Phase.ALONE, "the takeover")
            await until(lambda: world.phase is Phase.LOST, "the end at the primary")
            assert await world.entries() == [1]

    in_virtual_time(run())


def test_a_vm_stays_where_it_is_if_no_host_reaches_its_array() -> None:
    async def run() -> None:
        async with protected() as world:
            await world.append(1)
            world.arrays["san-1"].kill()
            await world.clock.sleep(3 * LEASE_S)
            assert world.states_at(world.other) == {}
            await world.array_up()
            await until(lambda: world.phase.ended or world.phase_there.ended, "a decision")
            on = DESTINATION if world.phase_there is Phase.ALONE else SOURCE
            await until(lambda: world.copy() is None or not world.copy().causes, "the guest")
            assert await world.entries(on) == [1]

    in_virtual_time(run())


def test_answers_wait_as_long_as_the_formula_says() -> None:
    async def run() -> None:
        async with protected() as world:
            random, delays_s = Random(1), []
            for number in range(1, 101):
                await world.clock.sleep(random.uniform(INTERVAL_S, 2 * INTERVAL_S))
                delays_s.append(await world.append(number))
            figures = world.primary.figures
            mean_s = sum(delays_s) / len(delays_s)
            assert mean_s == pytest.approx(INTERVAL_S / 2 + figures.lasting_s, rel=0.1)
            assert max(delays_s) <= INTERVAL_S + 2 * figures.lasting_s

    in_virtual_time(run())
