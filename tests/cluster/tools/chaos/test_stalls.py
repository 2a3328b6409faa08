"""Waits of time and stalls of machines in the evidence of live experiments."""

import asyncio
from dataclasses import replace

import pytest

from cluster.live.network.network import LiveNetwork
from cluster.live.network.process_delays import delays_of_processes
from cluster.live.run.machines import Silence
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RunState
from cluster.live.timing.clock import LiveClock
from cluster.tools.chaos.file import load
from cluster.tools.chaos.live.delays import (
    delays_behind,
    late_faults_in,
    silences_in,
    stalls_in,
)
from fusion.chaos.experiment.evidence import Judgement, Measurement, ObservedFault, Run
from fusion.chaos.experiment.verdict import explain_waits, judge
from tests.support.launches.live_launch import free_address

HANG = ObservedFault("hang", "host_hang", ("cna-01",), (), 10.0, 20.0, True)
RUN = Run((Measurement(60.0, {}),), {}, faults=(HANG,), began_s=100.0)


@pytest.mark.parametrize(
    ("until_s", "late_s", "stalls"),
    [
        (135.0, 5.0, ["vrm stalled for 5s at 30s"]),
        (135.0, 0.9, []),  # less than a heartbeat
        (120.3, 10.1, []),  # the fault
        (126.0, 16.0, ["vrm stalled for 16s at 10s"]),
        (99.0, 5.0, []),  # before the run
        (170.0, 5.0, []),  # after it
    ],
)
def test_only_long_delays_without_a_hang_are_stalls(until_s, late_s, stalls):
    assert list(stalls_in(RUN, {"vrm": [(until_s, late_s)]}, heartbeat_s=1.0)) == stalls


@pytest.mark.parametrize(
    ("until_s", "late_s", "late"),
    [
        (115.0, 5.0, ["a command to inject or heal a fault took 5s at 10s"]),  # also that of a hang
        (110.9, 0.9, []),
        (99.0, 5.0, []),
    ],
)
def test_a_fault_whose_order_takes_more_than_a_heartbeat_is_late(until_s, late_s, late):
    assert list(late_faults_in(RUN, [(until_s, late_s)], heartbeat_s=1.0)) == late


@pytest.mark.parametrize(
    ("gap_s", "lost", "is_doubtful"),
    [(0.14, 0, False), (0.44, 0, True), (0.46, 0, False), (0.44, 1, False)],
)
def test_a_limit_that_is_missed_by_the_delays_of_three_processes_is_doubtful(
    gap_s, lost, is_doubtful
):
    experiment = load("a-datastore-is-emptied-under-load").experiment  # allows 150 ms
    run = replace(RUN, outcomes={"longest_gap_s": gap_s, "lost_entries": lost})
    delays = dict.fromkeys("abcd", ((135.0, 0.1), (140.0, 0.05), (120.3, 10.1)))
    assert any(delays_behind(judge(experiment, RUN, run), run, delays, 1.0)) == is_doubtful


def test_a_stall_makes_a_run_inconclusive_and_a_wait_does_not():
    experiment = load("a-noisy-neighbour").experiment
    calm = judge(experiment, RUN, RUN)
    waited = replace(RUN, waited_s={"stalled": 29.8, "behind": 0.4, "paused": 0.2})
    assert judge(experiment, RUN, waited) == calm
    assert explain_waits(waited).startswith("Emulated time waited 30s for this machine;")
    verdict = judge(experiment, RUN, replace(RUN, stalls=("vrm stalled for 5s at 30s",)))
    assert verdict.judgement is Judgement.INCONCLUSIVE
    assert "vrm stalled for 5s" in verdict.why


def test_a_process_that_follows_the_wall_clock_serves_its_delays():
    address, gone = free_address(), free_address()
    addresses = {"cna-01": address, "cna-02": address, "cna-03": gone}
    state = RunState("lab", "", myself("launcher"), "up", addresses=addresses)

    async def scenario():
        clock = LiveClock(0.0, 1.0)
        with clock.join("cna-01"):
            server = await LiveNetwork(addresses.__getitem__, clock).serve("cna-01", lambda _: None)
            clock._origin -= 30.0  # as if the loop had not run for so long
            while not any(late_s > 29 for _, late_s in clock.watch.delays):  # noqa: ASYNC110
                await asyncio.sleep(0.05)
            found = await delays_of_processes(state)
            await server.stop()
        return found

    found = asyncio.run(scenario())
    assert (set(found), list(found["cna-03"])) == ({"cna-01", "cna-03"}, [])
    assert max(late_s for _, late_s in found["cna-01"]) > 29


@pytest.mark.parametrize(
    ("from_s", "until_s", "counts"),
    [
        (-9.0, -0.1, False),
        (-9.0, 0.1, True),
        (-9.0, None, True),
        (1.0, 8.0, True),
        (1e6, None, False),
    ],
)
def test_only_a_silence_within_the_run_counts(from_s, until_s, counts):
    silence = Silence("10.0.0.2", RUN.began_s + from_s, until_s and RUN.began_s + until_s)
    assert ["10.0.0.2" in each for each in silences_in(RUN, [silence])] == [True] * counts
