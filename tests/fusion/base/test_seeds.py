"""Random streams do not depend on the way in which they are created."""

from fusion.base.seeds import generator, generators


def test_many_generators_are_those_that_are_made_one_by_one() -> None:
    purposes = [("faults", "host_crash", f"cna-{number:03d}") for number in range(300)]
    many = [rng.integers(2**63, size=3).tolist() for rng in generators(7, purposes)]
    assert many == [generator(7, *each).integers(2**63, size=3).tolist() for each in purposes]


def test_no_purposes_have_no_generators() -> None:
    assert not list(generators(7, []))
