"""Generated datacenters with several clusters give the same answers in cells and whole."""

import pytest

from tests.support.commands.single_role import result_alone
from tests.support.generated.several_clusters import write_file
from tests.support.generated.split_and_whole import differences
from tests.support.plugins.seeded_tests import at_night


@pytest.mark.seeds(3, 7)
@pytest.mark.parametrize("comparison", ["failure", "experiment", *at_night("quick")])
def test_the_split_changes_no_answer(tmp_path, comparison, seed):
    print(f"python -m tests.support.generated.split_and_whole {comparison} {seed} {seed}")
    assert result_alone(differences, comparison, write_file(seed, tmp_path), seed) == []
