"""Owner of the VM of a pair, by its epoch at the home array."""

import pytest

from fusion.availability.fault_tolerance.outcome import Outcome, outcome_at
from fusion.availability.fault_tolerance.primary import Epochs

EPOCHS = Epochs(before=3, paired=5, alone=6, taken=7)


@pytest.mark.parametrize(
    ("epoch", "outcome"),
    [
        (3, Outcome.PRIMARY),
        (5, Outcome.PAIR),
        (6, Outcome.PRIMARY),
        (7, Outcome.STANDBY),
        (8, Outcome.ANOTHER),
        (12, Outcome.ANOTHER),
    ],
)
def test_the_epoch_decides(epoch: int, outcome: Outcome) -> None:
    assert outcome_at(epoch, EPOCHS) is outcome
