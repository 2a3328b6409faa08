"""States of services over time: their totals, provisional ones, and gaps of the measurement."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from fusion.availability.services.history import HistoryPart, ServiceHistory, with_outage_starts
from fusion.availability.services.states import ServiceState, State

UP = ServiceState(at_s=1.0, state=State.UP, share=1.0)
PARTLY = ServiceState(at_s=8.0, since_s=8.0, state=State.PARTLY_DOWN, share=0.25, lasts=True)
UNKNOWN = ServiceState(at_s=10.0, since_s=10.0, lost_s=1.5)


@pytest.fixture
def history() -> ServiceHistory:
    history = ServiceHistory()
    history.add(HistoryPart(1.0, 8.0, 10.0, {"shop": [UP, PARTLY], "mail": [UP]}))
    return history


def test_lost_time_grows_by_the_share_without_answers_and_never_shrinks() -> None:
    assert PARTLY.at(12.0) == replace(PARTLY, at_s=12.0, lost_s=3.0)
    assert PARTLY.at(7.0) == PARTLY


def test_a_gap_of_the_measurement_begins_once() -> None:
    assert PARTLY.unmeasured_from(10.0) == UNKNOWN
    assert UNKNOWN.unmeasured_from(14.0) == replace(UNKNOWN, at_s=14.0, unmeasured_s=4.0)


@pytest.mark.parametrize(("state", "has_answered"), [(PARTLY, True), (UNKNOWN, False)])
def test_stored_states_are_read_with_and_without_newer_fields(
    state: ServiceState, has_answered: bool
) -> None:
    assert ServiceState.from_json(state.to_json(), 20.0) == state
    old = json.loads(state.to_json())
    del old["at_s"], old["has_answered"]
    read = ServiceState.from_json(json.dumps(old), 20.0)
    assert read == replace(state, at_s=20.0, has_answered=has_answered)


@pytest.mark.parametrize(
    ("from_s", "new", "states", "changed"),
    [
        (8.0, [], [UP], ["shop"]),
        (8.0, [PARTLY.at(9.0)], [UP, PARTLY.at(9.0)], ["shop"]),
        (10.0, [], [UP, PARTLY], []),
        (11.0, [], [UP, PARTLY, UNKNOWN], ["shop", "mail"]),
    ],
    ids=["withdrawn", "moved", "continued", "gap"],
)
def test_a_part_replaces_all_states_from_its_start(
    history: ServiceHistory,
    from_s: float,
    new: list[ServiceState],
    states: list[ServiceState],
    changed: list[str],
) -> None:
    assert history.add(HistoryPart(from_s, 12.0, 14.0, {"shop": new} if new else {})) == changed
    assert history.states["shop"] == states


def test_a_second_interruption_changes_nothing(history: ServiceHistory) -> None:
    history.add(HistoryPart(9.0, 9.0, 10.0, {"shop": [replace(UP, at_s=9.0)]}))
    assert (history.interrupt(), history.interrupt()) == (["shop", "mail"], [])


def test_a_reader_gets_what_it_lacks(history: ServiceHistory) -> None:
    history.add(HistoryPart(10.0, 12.0, 14.0, {}))
    assert history.since(8.0) == HistoryPart(8.0, 12.0, 14.0, {"shop": [PARTLY]})
    assert history.since(0.0) == HistoryPart(1.0, 12.0, 14.0, history.states)


def test_only_old_settled_states_are_forgotten(history: ServiceHistory) -> None:
    history.forget("shop", kept=2)
    assert history.states["shop"] == [UP, PARTLY]
    history.add(HistoryPart(10.0, 10.0, 14.0, {"shop": [UNKNOWN]}))
    history.forget("shop", kept=1)
    assert history.states["shop"] == [PARTLY, UNKNOWN]


def test_a_reported_outage_gets_the_beginning_that_its_report_has_skipped() -> None:
    late = PARTLY.at(8.5)
    assert with_outage_starts([UP, late, UNKNOWN]) == [UP, PARTLY, late, UNKNOWN]
    assert with_outage_starts([UP, PARTLY, late]) == [UP, PARTLY, late]
