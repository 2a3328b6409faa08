"""docs/guides/chaos.md is true: its example loads, and it names every figure, kind and mode."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.file.schema import ExperimentFile
from fusion.chaos.experiment.evidence import EXIT_CODES
from fusion.chaos.experiment.figures import FIGURES
from fusion.chaos.experiment.spec import When
from fusion.chaos.faults.kinds import FaultKind

PAGES = Path(__file__).parents[4] / "docs"
DOCS = (PAGES / "guides/chaos.md").read_text(encoding="utf-8")


def test_the_example_is_an_experiment(tmp_path: Path) -> None:
    (example,) = re.findall(r"```yaml\n(.*?)```", DOCS, flags=re.DOTALL)
    path = tmp_path / "my-first.yaml"
    path.write_text(example, encoding="utf-8")
    experiment = load(str(path)).experiment
    assert (len(experiment.faults), len(experiment.orders)) == (3, 1)


@pytest.mark.parametrize("word", [*FIGURES, *FaultKind, *When])
def test_it_names_everything(word: str) -> None:
    assert f"`{word}`" in DOCS


def test_exit_codes_are_as_it_says() -> None:
    found = re.findall(r"^\| (\d) \| (\w+) \|", DOCS, flags=re.MULTILINE)
    assert {name: int(code) for code, name in found} == {k.value: v for k, v in EXIT_CODES.items()}


def test_the_keys_of_an_experiment_are_those_of_the_schema() -> None:
    keys, defaults = {}, {"none": [], "false": False, "30s": 30.0, "1s": 1.0, "1": 1}
    _, _, table = DOCS.partition("| key | default | |")
    for names, default in re.findall(r"^\| (`.+?`) \| (.+?) \|", table.partition("\n\n")[0], re.M):
        keys |= dict.fromkeys(re.findall(r"`(\w+)`", names), default)
    assert set(keys) == set(ExperimentFile.key_names())
    assert {key for key, default in keys.items() if default == "required"} == {
        *ExperimentFile.required_keys()
    }
    for key, default in keys.items():
        if default in defaults:
            assert getattr(ExperimentFile, key) == defaults[default], key
