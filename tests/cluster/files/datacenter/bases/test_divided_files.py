"""A datacenter that is divided at random into a chain of files stays the same datacenter."""

from random import Random
from typing import Any

import pytest
import yaml

from cluster import Datacenter
from cluster.files.datacenter import DatacenterFileError, load, scenarios
from cluster.files.datacenter.loader import check_file, source_files
from cluster.studies.file_columns import estate_of_file
from tests.support.bases import Files, divided
from tests.support.generated.generator import generate
from tests.support.plugins.seeded_tests import rest_at_night


def write_both(files: Files, whole: dict[str, Any], seed: int) -> tuple[str, str]:
    """Return the undivided file, and the last of three files that together mean the same."""
    random = Random(seed)
    whole = {"datacenter": "same", **whole}
    rest, top = divided(whole, random)
    lowest, middle = divided(rest, random)
    files.write("lowest.yaml", lowest)
    files.write("middle.yaml", {"base": "lowest.yaml", **middle})
    top_file = files.write("top.yaml", {"base": "middle.yaml", **top})
    return files.write("whole.yaml", whole), top_file


def loaded(source: str) -> object:
    """Return the datacenter, or the mistakes without their places: the generator draws some."""
    try:
        return load(source)
    except DatacenterFileError as error:
        return [mistake.rpartition(": ")[2] for mistake in error.mistakes]


def digest_of(source: str) -> str | None:
    with Datacenter.simulate(source) as datacenter:
        datacenter.run("20s")
        return datacenter.digest


@pytest.mark.parametrize("seed", rest_at_night(range(300), 20))
def test_a_generated_datacenter_is_the_same(files: Files, seed: int) -> None:
    whole, top = write_both(files, generate(seed).file, seed)
    assert loaded(top) == loaded(whole)


@pytest.mark.filterwarnings("ignore::RuntimeWarning")  # some services have no answer at the launch
@pytest.mark.parametrize("seed", rest_at_night(range(30), 2))
def test_a_generated_datacenter_has_the_same_digest(files: Files, seed: int) -> None:
    whole, top = write_both(files, generate(seed).file, seed)
    assert digest_of(top) == digest_of(whole) is not None


@pytest.mark.parametrize("name", rest_at_night(scenarios()))
def test_a_scenario_is_the_same_for_runs_and_studies(files: Files, name: str) -> None:
    whole, top = write_both(files, yaml.safe_load(source_files(name)[0].text), seed=1)
    try:
        expected = load(whole)
    except DatacenterFileError as error:
        pytest.skip(f"it needs other files: {error.mistakes[0]}")
    assert load(top) == expected
    ours, theirs = (estate_of_file(check_file(each)) for each in (top, whole))
    assert list(ours.vm_names) == list(theirs.vm_names)
    assert ours.vm_first_host.tolist() == theirs.vm_first_host.tolist()
    sizes = [[it.vm_groups[row].memory_bytes for row in it.vm_group] for it in (ours, theirs)]
    assert sizes[0] == sizes[1]
