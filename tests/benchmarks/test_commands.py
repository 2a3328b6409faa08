"""Everyday commands, and a study in turn with SimGrid."""

import shutil
import subprocess
from pathlib import Path
from statistics import median

import pytest

from tests.benchmarks.commands import in_pairs
from tests.benchmarks.own_files import own_planetlab

FIRST_SIMULATION = "from cluster import Datacenter\nDatacenter.simulate('demo').close()\n"


@pytest.fixture(scope="module")
def show(commands):
    """Return a function that prints the median cost of a command."""
    commands.run("fusion example shop.yaml")
    commands.run("fusion example database-host-dies.yaml")
    (commands.folder / "first.py").write_text(FIRST_SIMULATION)

    def measure(line, *, exit_code=0, runs=5):
        # The first run compiles the code and fills the caches.
        _, *costs = [commands.run(line, exit_code=exit_code) for _ in range(1 + runs)]
        cpu_s, wall_s = median(it.processor_s for it in costs), median(it.wall_s for it in costs)
        print(f"\n{line}: {cpu_s:.2f} s of CPU time, {wall_s:.2f} s of wall time")

    return measure


@pytest.mark.parametrize("line", ["fusion --help", "fusion validate shop.yaml", "python first.py"])
def test_commands_without_a_datacenter(show, line):
    show(line)


def test_questions_to_a_datacenter(show, commands):
    commands.run("fusion up demo --world simulated --detach")
    try:
        commands.run("fusion time pause")
        show("fusion status")
        show("fusion vm list")
    finally:
        commands.run("fusion down")


def test_an_experiment_with_its_report(show):
    show("fusion chaos run database-host-dies.yaml --report report", exit_code=1, runs=3)


def test_ten_simulated_minutes(show):
    show("fusion sim demo --for 10m", runs=3)


def test_the_planetlab_day_beside_simgrid(commands, tmp_path):
    program = tmp_path / "simgrid_day"
    source = Path(__file__).with_name("simgrid_day.cpp")
    build = ["g++", "-O2", "-std=c++17", source, "-o", program, "-lsimgrid"]
    if not shutil.which("g++") or subprocess.run(build, check=False).returncode:
        pytest.skip("it needs g++, and SimGrid 3 with its headers (libsimgrid-dev)")
    file = own_planetlab(tmp_path)
    study_s, simgrid_s, ratio = in_pairs(
        lambda: commands.run(f"fusion study {file} --policy static --repeats 0").processor_s,
        lambda: commands.run(f"{program} {tmp_path / 'measured'} 800 1052 0").processor_s,
        pairs=7,
    )
    print(f"\nthe PlanetLab day: {study_s:.2f} s, and {simgrid_s:.2f} s with SimGrid")
    print(f"  {ratio:.2f} of the processor time, required 0.5")
