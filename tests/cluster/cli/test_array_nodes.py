"""Choice of the array that ``fusion array`` is about."""

from __future__ import annotations

import pytest

from cluster.api.operations.arrays import paired_array
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.spec import ArraySpec

ONE, TWO = ArraySpec("one", (), standby=True), ArraySpec("two", (), standby=True)
SINGLE = ArraySpec("single", ())


def test_a_name_is_needed_only_among_several_pairs() -> None:
    assert paired_array((SINGLE, ONE), None) is ONE
    assert paired_array((ONE, TWO), "two") is TWO


@pytest.mark.parametrize(
    ("arrays", "name", "error", "sentence"),
    [
        ((ONE, TWO), None, InvalidInput, "have a standby; specify one of them"),
        ((ONE, SINGLE), "single", Refused, "array single has no standby; add"),
        ((SINGLE,), None, Refused, "no array has a standby; add"),
        ((ONE,), "one-a", NotFound, "array 'one-a' not found; available: one"),
    ],
)
def test_other_choices_are_refused(
    arrays: tuple[ArraySpec, ...], name: str | None, error: type[FusionError], sentence: str
) -> None:
    with pytest.raises(error, match=sentence):
        paired_array(arrays, name)
