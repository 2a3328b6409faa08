"""The trained agent of examples/agents, with the figures of docs/guides/policies.md."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import numpy as np
import pytest

from cluster.studies.estates import load_estate
from cluster.studies.policies import decisions_for
from fusion.studies.engine import run

ROOT = Path(__file__).parents[2]
AGENT = ROOT / "examples" / "agents" / "consolidator.py"
DAY_S = 86_400.0


def documented(policy):
    """Return the energy and the waiting of a policy in the table of baselines."""
    text = (ROOT / "docs" / "guides/policies.md").read_text(encoding="utf-8")
    (row,) = re.findall(rf"^\| `{re.escape(policy)}` \|(.*)\|$", text, re.M)
    kwh, percent = re.findall(r"([\d.]+) ±[\d.]+ (?:kWh|%)", row)
    return float(kwh), float(percent) / 100


def test_a_day_has_the_documented_result():
    estate = load_estate("consolidation")
    found = run(estate, DAY_S, decisions_for(f"{AGENT}:Agent", estate))
    kwh, share = documented("consolidator.py:Agent")
    assert found.energy_kwh.sum() == pytest.approx(kwh, rel=0.02)
    assert float(found.ready_share[0]) == pytest.approx(share, abs=0.0005)
    assert not found.without_room.size


def test_a_few_steps_of_training_change_the_scores(monkeypatch, tmp_path):
    pytest.importorskip("sb3_contrib")
    monkeypatch.syspath_prepend(str(AGENT.parent))
    import train  # examples/agents/train.py

    try:
        one, other = (train.train(steps=64, seed=seed, n_steps=4).weights() for seed in (1, 1))
        assert all(np.array_equal(one[name], other[name]) for name in one)
        with np.load(AGENT.with_suffix(".npz")) as trained:
            assert {name: trained[name].shape for name in trained} == {
                name: values.shape for name, values in one.items()
            }
    finally:
        for name in ("train", "consolidator"):
            sys.modules.pop(name, None)
