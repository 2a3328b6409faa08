"""The pages on experiments are true: their examples load, and they name every figure and key."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from cluster.cli.manual import pages
from cluster.tools.chaos import random_faults
from cluster.tools.chaos.file import load
from cluster.tools.chaos.file.schema import ExperimentFile
from fusion.chaos.experiment.evidence import EXIT_CODES
from fusion.chaos.experiment.figures import FIGURES
from fusion.chaos.experiment.spec import When
from fusion.chaos.faults.kinds import FaultKind

pytestmark = pytest.mark.real_defaults

PAGES = Path(__file__).parents[4] / "docs"
GUIDE = (PAGES / "guides/chaos.md").read_text(encoding="utf-8")
REFERENCE = (PAGES / "reference/experiment-file.md").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("page", "faults", "orders"), [(GUIDE, 1, 0), (REFERENCE, 3, 1)], ids=["guide", "reference"]
)
def test_the_example_is_an_experiment(tmp_path: Path, page: str, faults: int, orders: int) -> None:
    example, *_ = re.findall(r"```yaml\n(.*?)```", page, flags=re.DOTALL)
    path = tmp_path / "my-first.yaml"
    path.write_text(example, encoding="utf-8")
    experiment = load(str(path)).experiment
    assert (len(experiment.faults), len(experiment.orders)) == (faults, orders)


@pytest.mark.parametrize("word", [*FIGURES, *When])
def test_it_names_everything(word: str) -> None:
    assert f"`{word}`" in REFERENCE


def test_it_says_what_patterns_select() -> None:
    rows = re.findall(
        r"^\| (`.+?`) \| .+? \|(.*?)\|", REFERENCE.partition("## Measurements")[2], re.M
    )
    selects = {name: of.strip() for names, of in rows for name in re.findall(r"`(\w+)`", names)}
    assert selects.pop("downtime_s") == "services, or else VMs"
    assert {name: of.rpartition(" ")[2] for name, of in selects.items()} == {
        name: figure.by or "" for name, figure in FIGURES.items() if name != "downtime_s"
    }


def test_exit_codes_are_as_it_says() -> None:
    page = (PAGES / "reference/commands.md").read_text(encoding="utf-8")
    found = re.findall(r"^\| (\d) \| ([\w, ]+) \|", page, flags=re.MULTILINE)
    codes = {name: int(code) for code, names in found for name in names.split(", ")}
    assert codes == {k.value: v for k, v in EXIT_CODES.items()}


def test_the_keys_of_an_experiment_are_those_of_the_schema() -> None:
    section = pages.read("file-keys#experiment-file").partition("\n### ")[0]
    defaults = dict(re.findall(r"^\| `(\w+)` \| .+? \| (.+?) \|", section, re.MULTILINE))
    assert set(defaults) == set(ExperimentFile.key_names())
    assert {key for key, default in defaults.items() if default == "required"} == {
        *ExperimentFile.required_keys()
    } - {"experiment"}  # the loader takes it from the name of the file
    values = {"none": [], "false": False, "30s": 30.0, "1s": 1.0, "1": 1}
    written = {key: default.strip("`") for key, default in defaults.items()}
    plain = {key: values[default] for key, default in written.items() if default in values}
    assert {"settle", "seed", "faults", "scenario", "datacenter"} <= set(plain)
    plain |= {"scenario": None, "datacenter": None}  # single names, where the others are lists
    assert {key: getattr(ExperimentFile, key) for key in plain} == plain


def test_the_guide_names_the_kinds_that_are_never_drawn() -> None:
    exceptions = pages.read("chaos#random-faults").partition("except")[2].partition(".")[0]
    assert set(re.findall(r"`(\w+)`", exceptions)) == {
        kind.value for kind in FaultKind if kind not in random_faults.KINDS
    }
