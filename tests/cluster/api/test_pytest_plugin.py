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
    assert "marker datacenter: it has no sed, but source, seed, seeds" in output
    assert "datacenter: missing.yaml cannot be read" in output


def test_the_example_passes(tmp_path):
    example = Path(__file__).parents[3] / "examples/library/test_inventory.py"
    assert "1 passed" in run_pytest(tmp_path, shutil.copy(example, tmp_path), "--datacenter-seed=1")


def test_one_seed_can_be_repeated_with_xdist(tmp_path):
    output = run_pytest(tmp_path, "-n2", "--datacenter-seed=11", "-k", "seeds or fails")
    assert re.findall(r"PASSED \S+test_seeds\[seed=(\d+)\]", output) == ["11"]
    assert "small, simulated, seed 11" in output
