"""All storage services at once, under random faults; ``FUSION_TRIALS`` is the number of seeds."""

from __future__ import annotations

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.run import RunRequest, run
from tests.support.storage_trial import storage_trial
from tests.support.trial import seeds_from

#: All hosts lose an array that has a disk load; a member hibernates while it writes a sign of life;
#: the VRM restarts during the launch, and then an array creates no volumes.
RARE = [262, 294, 764]


@pytest.mark.parametrize("seed", [*seeds_from(1, 3), *RARE])
def test_no_invariant_is_violated(seed: int) -> None:
    trial = storage_trial(seed)
    assert not trial.found, "\n".join([trial.found, *trial.history])
    assert trial.attempts


def test_the_packaged_scenario_violates_nothing() -> None:
    """Under this seed a migration waits 36 s for its array, and balancing would then undo it."""
    outcome = run(RunRequest(load("storage-seeds"), 480.0, 5.0, "storage").with_seed(139))
    assert (outcome.violations, outcome.failure) == ((), None)
