"""Everyday commands, each in turn with the latest released version, or with SimGrid."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.benchmarks.commands import in_pairs
from tests.benchmarks.own_files import own_planetlab
from tests.benchmarks.released import LATEST, ROOT, unpack_released

FIRST_SIMULATION = "from cluster import Datacenter\nDatacenter.simulate('demo').close()\n"


@pytest.fixture(scope="module")
def compare(commands, tmp_path_factory):
    """Return a function that prints the cost of a command beside that with ``LATEST``."""
    latest = unpack_released(tmp_path_factory.mktemp("latest"), LATEST)
    commands.run("fusion example shop.yaml")
    commands.run("fusion example database-host-dies.yaml")
    (commands.folder / "first.py").write_text(FIRST_SIMULATION)

    def show(line, required, figure="processor_s", *, exit_code=0, pairs=5):
        def cost_s(code):
            return getattr(commands.run(line, code, exit_code=exit_code), figure)

        new_s, old_s, ratio = in_pairs(lambda: cost_s(ROOT), lambda: cost_s(latest), pairs)
        print(f"\n{line}: {new_s:.2f} s, and {old_s:.2f} s with {LATEST}")
        print(f"  {ratio:.2f} of the {figure.removesuffix('_s')} time, required {required}")

    return show


@pytest.mark.parametrize(
    ("line", "required"),
    [("fusion --help", 0.3), ("fusion validate shop.yaml", 0.85), ("python first.py", 0.85)],
)
def test_commands_without_a_datacenter(compare, line, required):
    compare(line, required)


def test_questions_to_a_datacenter(compare, commands):
    commands.run("fusion up demo --world simulated --detach")
    try:
        commands.run("fusion time pause")
        compare("fusion status", 0.85)
        compare("fusion vm list", 0.85)
    finally:
        commands.run("fusion down")


def test_an_experiment_with_its_report(compare):
    line = "fusion chaos run database-host-dies.yaml --report report"
    compare(line, 0.6, "wall_s", exit_code=1, pairs=3)


def test_ten_simulated_minutes(compare):
    compare("fusion sim demo --for 10m", 1.0, pairs=3)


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
