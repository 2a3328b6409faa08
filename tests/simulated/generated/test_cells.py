"""Generated datacenters with several clusters give the same answers in cells and whole."""

import pytest

from tests.support.commands.single_role import result_alone
from tests.support.generated.several_clusters import write_file
from tests.support.generated.split_and_whole import WITHIN_S, differences, load
from tests.support.plugins.seeded_tests import at_night


@pytest.mark.seeds(3, 7)
@pytest.mark.parametrize("comparison", ["failure", "experiment", *at_night("quick")])
def test_the_split_changes_no_answer(tmp_path, comparison, seed, is_listed):
    print(f"python -m tests.support.generated.split_and_whole {comparison} {seed} {seed}")
    file = write_file(seed, tmp_path)
    # A failure or its repair may come just before a lease renewal in one run, and just after it in
    # the other. That doesn't happen with the listed seeds.
    within_s = WITHIN_S if is_listed else WITHIN_S + load(file).renewal_s
    assert result_alone(differences, comparison, file, seed, within_s) == []
