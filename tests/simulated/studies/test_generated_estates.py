"""Studies of generated estates foresee what their simulation does."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.generated_estates import differences, generated
from tests.support.trial import trials


@pytest.mark.parametrize("seed", [6, 38])
def test_a_study_and_its_simulation_agree(seed: int, tmp_path: Path) -> None:
    assert differences(generated(seed), tmp_path) == []


@pytest.mark.parametrize("seed", [123, *range(200, 200 + trials(8))])
def test_many_studies_and_their_simulations_agree(seed: int, tmp_path: Path) -> None:
    assert differences(generated(seed), tmp_path) == []
