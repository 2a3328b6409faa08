"""Power curves that studies assume, and what they tell about them."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

ESTATE = """
clusters: [{{name: a}}, {{name: b}}]
hosts:
  - {{name: "a-{{}}", count: 2, cluster: a, cores: 32, mhz: 1000, memory: 108GiB, dom0: none{a}}}
  - {{name: "b-{{}}", count: 2, cluster: b, cores: 32, mhz: 1000, memory: 108GiB, dom0: none{b}}}
"""
ASSUMED = "of 4 hosts use an estimated power curve"


@pytest.fixture
def studied(tmp_path: Path, fusion: Fusion):
    def study(a: str = "", b: str = "", *options: str):
        file = tmp_path / "estate.yaml"
        file.write_text(ESTATE.format(a=a, b=b))
        return fusion("study", str(file), "--for", "10h", *options)

    return study


def test_the_class_of_processors_is_enough_for_energy(studied):
    """32 idle Skylake cores draw 28.8 W."""
    for key in "cpu_generation", "power":
        found = studied(f", {key}: skylake", f", {key}: Sky Lake", "--json").document
        assert found["policies"][0]["energy_kwh"] == pytest.approx(4 * 28.8 * 10 / 1000)
        clusters = found["overview"]["clusters"]
        assert [each["hosts_with_assumed_power"] for each in clusters] == [2, 2]


def test_the_text_names_assumed_and_missing_curves(studied):
    ended = studied(", power: milan")
    text = " ".join(ended.out.split())
    assert f"2 {ASSUMED}" in text
    assert "2 of 4 hosts don't have a power curve, so their energy use is unknown" in text
    assert "kWh" not in text


def test_a_comparison_without_overview_names_the_assumption(studied):
    ended = studied(", cpu_generation: rome", ", power: genoa", "--policy", "static")
    assert f"4 {ASSUMED}" in " ".join(ended.out.split())
    assert ASSUMED not in " ".join(studied("", "", "--policy", "static").out.split())


def test_a_cluster_gets_no_curves_while_some_would_miss(studied):
    """Consolidation would take hosts without a curve for free ones."""
    mixed = "}\n  - {name: c, cluster: b, cores: 32, mhz: 1000, memory: 64GiB"
    found = studied(", cpu_generation: rome", f", cpu_generation: rome{mixed}", "--json")
    clusters = {each["name"]: each for each in found.document["overview"]["clusters"]}
    assert clusters["a"]["hosts_with_assumed_power"] == 2
    assert clusters["b"]["hosts_without_power"] == 3


def test_a_misspelt_class_is_refused_with_the_closest(studied):
    ended = studied(", power: skylaek")
    assert ended.code == 2
    assert "did you mean skylake?" in ended.err
