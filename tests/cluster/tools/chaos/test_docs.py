"""The pages on experiments are true: their examples load, and they name every figure and key."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.file.schema import ExperimentFile
from fusion.chaos.experiment.evidence import EXIT_CODES
from fusion.chaos.experiment.figures import FIGURES
from fusion.chaos.experiment.spec import When

PAGES = Path(__file__).parents[4] / "docs"
GUIDE = (PAGES / "guides/chaos.md").read_text(encoding="utf-8")
REFERENCE = (PAGES / "reference/experiment-file.md").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("page", "faults", "orders"), [(GUIDE, 1, 0), (REFERENCE, 3, 1)], ids=["guide", "reference"]
)
def test_the_example_is_an_experiment(tmp_path: Path, page: str, faults: int, orders: int) -> None:
    (example,) = re.findall(r"```yaml\n(.*?)```", page, flags=re.DOTALL)
    path = tmp_path / "my-first.yaml"
    path.write_text(example, encoding="utf-8")
    experiment = load(str(path)).experiment
    assert (len(experiment.faults), len(experiment.orders)) == (faults, orders)


@pytest.mark.parametrize("word", [*FIGURES, *When])
def test_it_names_everything(word: str) -> None:
    assert f"`{word}`" in REFERENCE


def test_it_says_what_patterns_select() -> None:
    rows = re.findall(r"^\| (`.+?`) \| .+? \|(.*?)\|", REFERENCE.partition("## Figures")[2], re.M)
    selects = {name: of.strip() for names, of in rows for name in re.findall(r"`(\w+)`", names)}
    assert {name: of.rpartition(" ")[2] for name, of in selects.items()} == {
        name: figure.by or "" for name, figure in FIGURES.items()
    }


def test_exit_codes_are_as_it_says() -> None:
    found = re.findall(r"^\| (\d) \| (\w+) \|", GUIDE, flags=re.MULTILINE)
    assert {name: int(code) for code, name in found} == {k.value: v for k, v in EXIT_CODES.items()}


def test_the_keys_of_an_experiment_are_those_of_the_schema() -> None:
    keys, defaults = {}, {"none": [], "false": False, "30s": 30.0, "1s": 1.0, "1": 1}
    _, _, table = REFERENCE.partition("| key | default | meaning |")
    for names, default in re.findall(r"^\| (`.+?`) \| (.+?) \|", table.partition("\n\n")[0], re.M):
        keys |= dict.fromkeys(re.findall(r"`(\w+)`", names), default)
    assert set(keys) == set(ExperimentFile.key_names())
    assert {key for key, default in keys.items() if default == "required"} == {
        *ExperimentFile.required_keys()
    } - {"experiment"}  # the loader takes it from the name of the file
    for key, default in keys.items():
        if default in defaults:
            assert getattr(ExperimentFile, key) == defaults[default], key
