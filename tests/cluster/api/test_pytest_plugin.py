"""The fixture ``datacenter``, in a pytest of its own as users start it."""

import json
import os
import re
import shutil
import subprocess
import sys
from importlib.metadata import entry_points
from pathlib import Path

import pytest
import yaml

from cluster import Datacenter
from tests.cluster.api.test_datacenter import FILE

TESTS = """
import pytest

@pytest.mark.datacenter("small.yaml", seeds=range(3))
def test_seeds(datacenter, request):
    assert request.node.name == f"test_seeds[seed={datacenter.seed}]"
    assert len(datacenter.vms) == 6

@pytest.mark.datacenter("small.yaml", seed=7)
def test_fails(datacenter):
    datacenter.vms["web-1"].migrate()
    print("digest", datacenter.digest)
    assert False

@pytest.mark.datacenter("small.yaml", sed=7)
def test_misspelt(datacenter):
    pass

@pytest.mark.datacenter("missing.yaml")
def test_missing(datacenter):
    pass

def test_our_asserts_are_not_rewritten():
    import cluster.api.values
    assert not hasattr(cluster.api.values, "@pytest_ar")
"""


def run_pytest(folder: Path, *options: str) -> str:
    (folder / "suite").mkdir(exist_ok=True)
    (folder / "suite/small.yaml").write_text(yaml.safe_dump(FILE))
    (folder / "suite/test_mine.py").write_text(TESTS)
    environment = {**os.environ, "FUSION_HOME": str(folder / "home"), "COLUMNS": "200"}
    command = [sys.executable, "-m", "pytest", "--strict-markers", "-rA", "--basetemp=temp"]
    return subprocess.run(
        [*command, *options],
        cwd=folder,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    ).stdout


@pytest.fixture(scope="module")
def output(tmp_path_factory):
    return run_pytest(tmp_path_factory.mktemp("project"))


def test_it_is_installed_with_the_package():
    assert entry_points(group="pytest11")["fusion"].value == "pytest_fusion"


def test_each_seed_is_a_test(output):
    assert re.findall(r"PASSED \S+test_seeds\[seed=(\d)\]", output) == ["0", "1", "2"]
    assert "1 failed, 4 passed, 2 errors" in output


def test_a_failed_test_shows_seed_and_events_and_leaves_its_record(output, fusion):
    assert "small, simulated, seed 7" in output
    assert re.search(r"\d s  info +.*web-1.*migrat", output)
    (folder,) = re.findall(r"^fusion replay (\S+)$", output, re.MULTILINE)
    (digest,) = re.findall(r"^digest (\w+)$", output, re.MULTILINE)
    assert json.loads(Path(folder, "manifest.json").read_text())["digest"] == digest
    assert fusion("replay", folder).code == 0


def test_mistakes_in_the_marker_are_one_sentence(output):
    assert "marker datacenter: unknown argument sed; choose from source, seed, seeds" in output
    assert "datacenter: missing.yaml cannot be read" in output


def test_the_example_passes(tmp_path):
    example = Path(__file__).parents[3] / "examples/library/test_inventory.py"
    assert "1 passed" in run_pytest(tmp_path, shutil.copy(example, tmp_path), "--datacenter-seed=1")


def test_one_seed_can_be_repeated_with_xdist(tmp_path):
    output = run_pytest(tmp_path, "-n1", "--datacenter-seed=11", "-k", "seeds or fails")
    assert re.findall(r"PASSED \S+test_seeds\[seed=(\d+)\]", output) == ["11"]
    assert "small, simulated, seed 11" in output


MERGED = """
import pytest
from pytest import mark, param
pytestmark = mark.datacenter("suite/small.yaml")

@mark.datacenter(name="other", seeds=[1])
class TestAll:
    @mark.parametrize("case", ["a", param("b", marks=mark.datacenter(seeds=[5, 6]))])
    def test_cases(self, datacenter, case, request):
        assert request.node.name == f"test_cases[seed={datacenter.seed}-{case}]"
        assert (datacenter.name, len(datacenter.vms)) == ("other", 6)

    def test_late(self, request):
        request.getfixturevalue("datacenter")

@mark.datacenter("./state", seeds=range(4))
def test_commands(datacenter, request):
    datacenter.serve_commands()
    assert type(datacenter).connect("small").seed == request.node.callspec.params["datacenter"]
"""


def test_marks_merge_and_workers_take_turns_at_a_name(tmp_path):
    (tmp_path / "test_merged.py").write_text(MERGED)
    with Datacenter.simulate(FILE) as dc:
        dc.save_state(tmp_path / "state")
    output = run_pytest(tmp_path, "-n2", "test_merged.py")
    cases = sorted(re.findall(r"PASSED \S+test_cases\[seed=(\S+)\]", output))
    assert cases == ["1-a", "5-b", "6-b"], output
    assert "seeds: must be known at collection time" in output
    assert "1 failed, 7 passed" in output


@pytest.mark.parametrize(
    ("options", "has_fixture"),
    [
        ("-p no:fusion", False),
        ("-p cluster.api.pytest_plugin", True),
        ("-p no:fusion -p cluster.api.pytest_plugin", True),
    ],
)
def test_it_is_switched_by_its_released_names(tmp_path, options, has_fixture):
    output = run_pytest(tmp_path, *options.split(), "--help")
    assert ("usage" in output, "--datacenter-seed" in output) == (True, has_fixture)


def test_a_project_may_have_a_cluster_of_its_own(tmp_path):
    (tmp_path / "cluster.py").write_text("OWN = True")
    tests = "def test_own(): from cluster import OWN\ndef test_fixture(datacenter): pass"
    (tmp_path / "test_own.py").write_text(tests)
    output = run_pytest(tmp_path, "test_own.py")
    assert ("1 passed, 1 error" in output, "shadows the emulator" in output) == (True, True)
