"""The table of fault kinds: every reader and writer that is derived from it agrees with it."""

import pickle
from functools import partial

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.cli.chaos.inject import option_of
from cluster.files.datacenter.schema.fault_schema import ENTRIES
from fusion.chaos.faults import given as written
from fusion.chaos.faults.distributions import Exponential, Fixed
from fusion.chaos.faults.hosts import HOST_EFFECTS, total
from fusion.chaos.faults.kinds import PLANNED_KINDS, FaultKind, FaultMechanism
from fusion.chaos.faults.parameters import key_of
from fusion.chaos.faults.plan import plan_fields, plan_values, recurrence
from fusion.chaos.faults.records import from_records, to_records
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.validation import find_problem
from fusion.errors import InvalidInput

KINDS = st.sampled_from(list(FaultKind))
#: Allowed values of every quantity.
NUMBERS = st.floats(0.001, 1.0)

parameters = partial(written.parameters, named=option_of)


@given(KINDS, st.data())
def test_a_stored_fault_of_any_kind_is_read_back(kind: FaultKind, data: st.DataObject) -> None:
    spec = kind.spec
    values = {key.field: data.draw(NUMBERS) for key in spec.keys}
    if spec.of_links:
        values["peers"] = ("vrm",)
    found = None if spec.parameters is None else spec.parameters(**values)
    fault = Fault(kind, 1.0, 2.0, ("x",), found)
    assert from_records(to_records((fault,))) == (fault,)
    assert pickle.loads(pickle.dumps(fault)) == fault


@given(st.sampled_from(PLANNED_KINDS), st.data())
def test_statistics_of_any_kind_are_flat_and_back(kind: FaultKind, data: st.DataObject) -> None:
    values = {"after": Exponential(data.draw(NUMBERS)), "lasts": Fixed(1.0)}
    values |= {key.field: data.draw(NUMBERS) for key in kind.spec.keys}
    wanted = {name: values[name] for name in plan_fields(kind) if name in values}
    statistics = recurrence(kind, wanted)
    assert wanted.items() <= plan_values(kind, statistics).items()
    assert recurrence(kind, plan_values(kind, statistics)) == statistics


@pytest.mark.parametrize("kind", PLANNED_KINDS)
def test_a_datacenter_file_has_the_keys_of_the_plan(kind: FaultKind) -> None:
    assert list(ENTRIES[kind].key_names()) == [key_of(name) for name in plan_fields(kind)]


@pytest.mark.parametrize("kind", FaultKind)
def test_examples_are_valid_by_hand(kind: FaultKind) -> None:
    given = {key.name: key.example for key in kind.spec.keys}
    assert find_problem(parameters(kind, given)) is None
    assert parameters(kind, kind.spec.example) is not None or kind.spec.parameters is None


@pytest.mark.parametrize("kind", FaultKind)
def test_an_option_of_another_kind_is_refused(kind: FaultKind) -> None:
    names = {key.name for each in FaultKind for key in each.spec.keys}
    for name in names - {key.name for key in kind.spec.keys}:
        with pytest.raises(InvalidInput, match=f"^{kind} doesn't accept --{name}; "):
            parameters(kind, {name: "1"})


def test_a_required_option_that_is_missing_has_an_example() -> None:
    with pytest.raises(InvalidInput, match=r"^flapping needs --up; for example, --up 5s$"):
        parameters(FaultKind.FLAPPING, {"down": "2s"})
    with pytest.raises(InvalidInput, match=r"^--down: 'often' is not a duration"):
        parameters(FaultKind.FLAPPING, {"down": "often", "up": "1s"})


def test_effects_on_hosts_are_stated_for_all_kinds_and_add_up() -> None:
    assert set(HOST_EFFECTS) == {
        kind for kind in FaultKind if kind.spec.mechanism is FaultMechanism.HOST
    }
    for kind in HOST_EFFECTS:
        examples = {key.name: key.example for key in kind.spec.keys}
        one, two = (
            Fault(kind, 0.0, 1.0, hosts, parameters(kind, examples) if examples else None)
            for hosts in (("a",), ("a", "b"))
        )
        single = total(kind, "b", [one, two])
        assert single and total(kind, "a", [one, two]) == 2 * single
        assert total(kind, "c", [one, two]) == 0.0
