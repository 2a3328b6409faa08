"""The documentation and the examples on the command line, and in the package."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.cli.manual import examples, markup
from tests.support.commands.cli_output import Fusion

ROOT = Path(__file__).parents[3]


@pytest.mark.parametrize(
    ("arguments", "mistake"),
    [
        (("docs", "netwrok"), "did you mean network?"),
        (("example", "dmo"), "example 'dmo' not found; did you mean demo?"),
    ],
)
def test_wrong_names_are_answered_with_close_ones(
    fusion: Fusion, arguments: tuple[str, ...], mistake: str
) -> None:
    said = fusion(*arguments)
    assert said.code == 2
    assert mistake in said.err


@pytest.mark.parametrize("name", ["demo", "demo.yaml", "best_fit.py", "one-host-of-eight-dies"])
def test_an_example_is_copied_once(fusion: Fusion, tmp_path: Path, name: str) -> None:
    written = tmp_path / "new" / f"{name.removesuffix('.yaml')}.yaml".replace(".py.yaml", ".py")
    said = fusion("example", name, str(tmp_path / "new"))
    assert (said.code, said.out) == (0, f"{written} written\n")
    written.write_text("mine")
    assert fusion("example", name, str(tmp_path / "new")).code == 2
    assert written.read_text() == "mine"


def test_every_example_says_what_it_is() -> None:
    found = list(examples.examples())
    assert {each.kind for each in found} >= {"policy", "datacenter", "experiment"}
    assert len({each.name for each in found}) == len(found)
    assert [each.name for each in found if not each.summary.endswith((".", "?"))] == []


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("see [captures](network.md#captures)", "see captures (network#captures)"),
        ("see [networks](network.md), [below](#here)", "see networks (network), below"),
        ("<!-- Generated. -->\n\n![A map](../pictures/map.png)", "(Picture: A map)"),
        ("[traces](traces.md) [x](https://a.b/c)", "traces [x](https://a.b/c)"),
    ],
)
def test_links_name_the_page(written: str, shown: str) -> None:
    assert markup.for_terminal(written) == shown
