"""Whole commands on estates with DRS and changing loads."""

from statistics import median

import pytest

from tests.benchmarks.own_files import own_planetlab
from tests.benchmarks.places import ESTATES


@pytest.fixture(scope="module")
def time_s(commands):
    """Return a function that gives the CPU time of a command."""

    def measure(words):
        return commands.run(f"fusion {words}", folder=ESTATES).processor_s

    for command in "sim", "study":  # so that no measurement includes the compiler
        measure(f"{command} e16.yaml --for 1m")
    return measure


@pytest.mark.parametrize(
    "run",
    [
        "e16.yaml --for 2d",
        "e160.yaml --for 1h",
        "e6-power.yaml --for 150m",
        "e6-long.yaml --seed 4 --for 2h",
    ],
)
def test_commands_with_skipping(run, time_s):
    words = f"sim {run} --skip-quiet"
    print(f"\n{words}: {time_s(words):.1f} s")


def test_ten_times_the_vms(time_s):
    small_s, large_s = (time_s(f"sim e{n}.yaml --for 4h --skip-quiet") for n in (16, 160))
    print(f"\nfour hours with skipping: {small_s:.1f} s for 320 VMs, {large_s:.1f} s for 3,200")
    print(f"  {large_s / small_s / 10:.2f} times as much for each VM, required 3")


@pytest.mark.parametrize(
    "words",
    [
        "study e16.yaml --for 3d --policy vrm",
        "sim {planetlab} --for 24h",
        "study {planetlab} --policy thr-mmt --rules cloudsim",
    ],
)
def test_commands_without_skipping(words, time_s, tmp_path):
    command = words.format(planetlab=own_planetlab(tmp_path))
    print(f"\n{words}: {median(time_s(command) for _ in range(3)):.1f} s")
