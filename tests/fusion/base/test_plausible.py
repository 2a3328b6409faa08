"""Implausible quantities, and suggested corrections."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base import plausible
from fusion.base.plausible import Plausible
from fusion.errors import InvalidInput


@pytest.mark.parametrize(
    ("bounds", "written", "meant"),
    [
        (plausible.GUEST_MEMORY, 4096, "4096MiB"),
        (plausible.GUEST_MEMORY, "4096", "4096MiB"),
        (plausible.GUEST_MEMORY, 4, "4GiB"),
        (plausible.GUEST_MEMORY, 4194304, "4194304KiB"),  # the unit of libvirt
        (plausible.GUEST_MEMORY, "4KiB", "4GiB"),
        (plausible.HOST_MEMORY, 128, "128GiB"),
        (plausible.HOST_MEMORY, 131072, "131072MiB"),
        (plausible.VOLUME, 100, "100GiB"),
        (plausible.DATASTORE, 10, "10TiB"),
        (plausible.CORE, 2.4, "2.4GHz"),
        (plausible.CORE, 2600000, "2600000kHz"),  # the unit of Linux
        (plausible.CORE, "2600GHz", "2600MHz"),
        (plausible.CPU_LIMIT, 3, "3GHz"),
        (plausible.LINK, 10, "10Gbit/s"),
        (plausible.LINK, 1000, "1000Mbit/s"),
    ],
)
def test_a_forgotten_unit_is_suggested(bounds: Plausible, written: object, meant: str) -> None:
    with pytest.raises(InvalidInput, match=f"did you mean {meant}\\?"):
        bounds.check(bounds.parse(written), written)
    bounds.check(bounds.parse(meant), meant)


def test_the_message_shows_the_parsed_quantity() -> None:
    with pytest.raises(InvalidInput) as refused:
        plausible.GUEST_MEMORY.check(4096)
    assert str(refused.value) == ("4 KiB is too small for guest memory; did you mean 4096MiB?")


def test_without_a_suggestion_the_bound_is_shown() -> None:
    with pytest.raises(InvalidInput, match="too large for a core; must be at most 100 GHz"):
        plausible.CORE.check(1e15)


@given(st.integers(1, 10**15))
def test_suggestions_are_plausible(size_bytes: int) -> None:
    try:
        plausible.GUEST_MEMORY.check(size_bytes)
    except InvalidInput as refused:
        assert size_bytes < 16 << 20
        meant = str(refused).partition("did you mean ")[2].rstrip("?")
        plausible.GUEST_MEMORY.check(plausible.GUEST_MEMORY.parse(meant))
