"""Hosts that an array did not answer."""

from fusion.policy.availability.restarts import FIRST_BACK_OFF_S
from fusion.policy.availability.silent_arrays import SilentArrays


def test_pauses_grow_with_attempts_and_not_with_vms() -> None:
    silent = SilentArrays()
    for _ in range(3):  # VMs of one attempt
        silent.note("a", "san-1", 0.0)
    assert silent.avoided(0.9 * FIRST_BACK_OFF_S) == {"san-1": ["a"]}
    assert silent.avoided(FIRST_BACK_OFF_S) == {}
    silent.note("a", "san-1", FIRST_BACK_OFF_S)
    assert silent.avoided(2.9 * FIRST_BACK_OFF_S) == {"san-1": ["a"]}


def test_a_silent_array_is_on_record_until_it_is_cleared() -> None:
    silent = SilentArrays()
    silent.note("a", "san-1", 0.0)
    assert silent.has_any("a", ["san-2", "san-1"])
    assert not silent.has_any("b", ["san-1"])
    silent.clear()
    assert not silent.has_any("a", ["san-1"])
