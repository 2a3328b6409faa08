"""Policies and values of their parameters, as written on the command line."""

from __future__ import annotations

import pytest

from fusion.errors import InvalidInput
from fusion.studies.variants import parse_vary, variants

PARAMETERS = {"thr": ("threshold",), "lr": ("safety",), "static": ()}


@pytest.mark.parametrize(
    ("written", "values"),
    [
        ("threshold=0.6..0.9", (0.6, 0.7, 0.8, 0.9)),
        ("threshold = 0.7 .. 0.8 : 0.05", (0.7, 0.75, 0.8)),
        ("threshold=0.7,0.9,0.7", (0.7, 0.9)),
        ("threshold=1..3,0.5", (1.0, 2.0, 3.0, 0.5)),
        ("threshold=-1..1", (-1.0, 0.0, 1.0)),
    ],
)
def test_values(written: str, values: tuple[float, ...]) -> None:
    assert parse_vary(written) == ("threshold", values)


@pytest.mark.parametrize(
    ("written", "why"),
    [
        ("threshold", "doesn't specify any values"),
        ("threshold=", "doesn't specify any values"),
        ("threshold=high", "'high' is not a number"),
        ("threshold=nan", "'nan' is not a number"),
        ("threshold=0.9..0.6", "put the lower value first"),
        ("threshold=0.6..0.9:0", "put the lower value first"),
        ("threshold=0.0001..1", "has 10,000 values"),
    ],
)
def test_mistakes(written: str, why: str) -> None:
    with pytest.raises(InvalidInput, match=why):
        parse_vary(written)


def test_values_apply_to_the_policies_that_have_the_parameter() -> None:
    found = variants(["thr", "lr", "thr"], {"threshold": (0.7, 0.8)}, PARAMETERS)
    assert [each.name for each in found] == ["thr, threshold 0.7", "thr, threshold 0.8", "lr"]


def test_a_parameter_that_no_policy_has_is_refused() -> None:
    with pytest.raises(InvalidInput, match="available: safety, threshold, hosts, vms"):
        variants(["thr", "lr"], {"treshold": (0.7,)}, PARAMETERS)
    with pytest.raises(InvalidInput, match="available: hosts, vms"):
        variants(["static"], {"threshold": (0.7,)}, PARAMETERS)
