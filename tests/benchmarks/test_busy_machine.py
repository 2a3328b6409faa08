"""A live experiment, on idle cores and on a third of a core."""

import os
import subprocess
import sys
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from cluster.live.run import run_state
from cluster.live.run.processes import processes_of
from cluster.live.timing.shared_clock import clock_of
from tests.benchmarks.launched import cpu_s_of
from tests.support.launches.live_launch import eventually

EXPERIMENT = "chaos run one-host-of-eight-dies --world live --speed 2.5"

#: Emulated instants between which the cost is taken: after the launch, to after the failover.
FROM_S, UNTIL_S = 30.0, 170.0

_PATIENCE_S = 900.0


def start(stack, command, **options):
    """Start a process in a session of its own, since Linux shares a core evenly among sessions."""
    process = subprocess.Popen(command, start_new_session=True, **options)
    stack.enter_context(process)
    stack.callback(process.terminate)
    return process


def has_launched(file):
    with suppress(OSError):
        return file.exists() and run_state.read(file).phase == "up"
    return False


def measure(commands, *, is_starved):
    """Return the processor time for an emulated second, and the speed."""
    pin = ["taskset", "-c", str(max(os.sched_getaffinity(0)))] if is_starved else []
    fusion = Path(sys.executable).with_name("fusion")
    file = Path(commands.variables["FUSION_HOME"], "demo", "run.json")
    with ExitStack() as stack:
        for _ in range(2 if is_starved else 0):
            start(stack, [*pin, "sh", "-c", "while :; do :; done"])
        command = [*pin, fusion, *EXPERIMENT.split()]
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        experiment = start(stack, command, cwd=commands.folder, env=commands.variables, **quiet)
        eventually("the launch", lambda: has_launched(file), _PATIENCE_S, every_s=0.5)
        clock = clock_of(run_state.read(file))
        eventually("the start", lambda: clock.now() >= FROM_S, _PATIENCE_S, every_s=0.5)

        first = {}
        last = {}
        began_s = clock.now()
        began_wall_s = time.perf_counter()
        while (now_s := clock.now()) < UNTIL_S:
            assert experiment.poll() is None, "the experiment has ended early"
            state = run_state.read(file)
            pids = [experiment.pid, state.launcher.pid, *(it.pid for it in processes_of(state))]
            # A process that has ended keeps its last reading.
            last |= {pid: used_s for pid in pids if (used_s := cpu_s_of(pid))}
            first = first or dict(last)
            time.sleep(0.5)
        wall_s = time.perf_counter() - began_wall_s
    passed_s = now_s - began_s
    return (sum(last.values()) - sum(first.values())) / passed_s, passed_s / wall_s


def test_the_cost_of_an_emulated_second_on_a_third_of_a_core(commands):
    idle_s, idle_speed = measure(commands, is_starved=False)
    starved_s, starved_speed = measure(commands, is_starved=True)
    print(f"\nan emulated second on idle cores: {idle_s:.2f} s, at speed {idle_speed:.2f}")
    print(f"  on {starved_s * starved_speed:.2f} cores: {starved_s:.2f} s, at {starved_speed:.2f}")
    print(f"  {starved_s / idle_s:.2f} times the processor time, required 1.3")
