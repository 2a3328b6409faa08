"""Decisions without end are ended, also where the policy catches errors."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.runtime.policies import time_limit as policy_patience
from tests.support.commands.cli_output import Fusion

HANGING = """
from fusion.agents import PlacementAgent

class Agent(PlacementAgent):
    def choose(self, observation, mask):
        while True:
            try:
                while True:
                    pass
            except Exception as error:
                if self.forgives:
                    self.forgives = False
                else:
                    raise

    forgives = True
"""


def test_an_agent_that_hangs_is_not_asked_again(
    fusion: Fusion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(policy_patience, "PATIENCE_S", 0.05)
    file = tmp_path / "hanging.py"
    file.write_text(HANGING, encoding="utf-8")
    done = fusion("study", "nights", "--policy", f"{file}:Agent", "--json")
    assert done.code == 0, done.err
    assert "no decision after 0.05 s of CPU time" in done.out
