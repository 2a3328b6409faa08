"""Whole commands on estates with DRS and changing loads, in turn with a released version."""

from statistics import median

import pytest

from tests.benchmarks.own_files import own_planetlab
from tests.benchmarks.released import ESTATES, RELEASED, ROOT


@pytest.fixture(scope="module")
def time_s(released, commands):
    """Return a function that gives the processor time of a command with the code in a folder."""

    def measure(code, words):
        return commands.run(f"fusion {words}", code, folder=ESTATES).processor_s

    for code in ROOT, released:  # so that no measurement includes the compiler
        for command in "sim", "study":
            measure(code, f"{command} e16.yaml --for 1m")
    return measure


def show(words, new_s, old_s, required):
    print(f"\n{words}: {new_s:.1f} s, and {old_s:.1f} s with {RELEASED}")
    print(f"  {new_s / old_s:.3f} of the time, required {required}")


@pytest.mark.parametrize(
    ("run", "minutes", "exact_minutes", "required"),
    [
        ("e16.yaml", 2880, 60, 0.05),
        ("e160.yaml", 60, 7, 0.20),
        ("e6-power.yaml", 150, 150, 0.45),
        ("e6-long.yaml --seed 4", 120, 120, 0.45),
    ],
)
def test_skipping_beside_the_exact_run(run, minutes, exact_minutes, required, *, time_s, released):
    old_s = time_s(released, f"sim {run} --for {exact_minutes}m")
    if exact_minutes < minutes:
        launch_s = time_s(released, f"sim {run} --for 2m")
        old_s = launch_s + (old_s - launch_s) * (minutes - 2) / (exact_minutes - 2)
        print(f"\nthe exact run is extrapolated from {exact_minutes} minutes", end="")
    words = f"sim {run} --for {minutes}m --skip-quiet"
    show(words, time_s(ROOT, words), old_s, required)


def test_ten_times_the_vms(time_s):
    small_s, large_s = (time_s(ROOT, f"sim e{n}.yaml --for 4h --skip-quiet") for n in (16, 160))
    print(f"\nfour hours with skipping: {small_s:.1f} s for 320 VMs, {large_s:.1f} s for 3,200")
    print(f"  {large_s / small_s / 10:.2f} times as much for each VM, required 3")


@pytest.mark.parametrize(
    ("words", "required"),
    [
        ("study e16.yaml --for 3d --policy vrm", 0.8),
        ("sim {planetlab} --for 24h", 1.0),
        ("study {planetlab} --policy thr-mmt --rules cloudsim", 1.0),
    ],
)
def test_commands_without_skipping(words, required, time_s, released, tmp_path):
    command = words.format(planetlab=own_planetlab(tmp_path))
    pairs = [(time_s(ROOT, command), time_s(released, command)) for _ in range(3)]
    show(words, *map(median, zip(*pairs, strict=True)), required)
