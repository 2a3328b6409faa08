"""Limits from which missing answers count as a silence, towards clients and towards other VMs."""

from __future__ import annotations

from math import inf

import pytest

from fusion.availability.services.silences import NEVER, ClientSilences, Periods
from fusion.availability.services.traffic import TrafficSilences
from fusion.base.periods import joined


def by_clients() -> ClientSilences:
    """Return a VM that answered at 10 s, is asked every second, and has 2 s for an answer."""
    silences = ClientSilences(1.0, 2.0, 10.0)
    silences.note(10.0, 10.0, answered=True)
    return silences


def by_senders(*failed_s: float, every_s: float = 1.0) -> TrafficSilences:
    """Return the same for requests of another VM, which failed at once at ``failed_s``."""
    silences = TrafficSilences("db", every_s, 2.0)
    silences.note("app", 10.0, 10.0, answered=True)
    for at_s in failed_s:
        silences.note("app", at_s, at_s, answered=False)
    return silences


def test_a_vm_is_silent_until_its_first_answer() -> None:
    assert ClientSilences(1.0, 2.0, 10.0).read(10.0) == [(10.0, inf)]


@pytest.mark.parametrize(
    ("failed_s", "now_s", "counts"),
    [(11.0, 13.0, False), (11.0, 13.1, True), (11.5, 12.0, False), (11.6, 12.0, True)],
)
def test_a_silence_counts_after_the_time_limit_or_the_next_failure(
    failed_s: float, now_s: float, counts: bool
) -> None:
    clients = by_clients()
    clients.note(failed_s, failed_s, answered=False)
    assert clients.read(now_s) == ([(11.0, inf)] if counts else [])
    assert by_senders(failed_s).read({}, now_s) == ([(failed_s, inf)] if counts else [])


def test_an_old_answer_does_not_move_a_silence() -> None:
    clients = by_clients()
    clients.note(5.0, 5.0, answered=True)
    assert clients.read(20.0) == [(11.0, inf)]


def test_silences_are_forgotten_once_they_have_ended() -> None:
    clients = by_clients()
    clients.note(20.0, 20.0, answered=True)
    clients.forget(19.9)
    assert clients.read(20.0) == [(11.0, 20.0)]
    clients.forget(20.0)
    assert clients.read(20.0) == []


def test_periods_are_joined_where_they_touch() -> None:
    assert joined([(7, 8), (2, 4), (1, 2), (5, 5), (2, 3), (10, 9)]) == [(1, 4), (7, 8)]


@pytest.mark.parametrize(("ended_s", "silent"), [(16.0, []), (16.5, [(11.0, 16.5)])])
def test_an_answer_after_more_than_five_seconds_ends_a_silence(
    ended_s: float, silent: Periods
) -> None:
    senders = by_senders()
    senders.note("app", 11.0, ended_s, answered=True)
    assert senders.read({}, 17.0) == silent


@pytest.mark.parametrize(("failed_s", "silent"), [(10.0, [(11.0, inf)]), (20.0, [])])
def test_failures_count_from_the_last_answer_until_now(failed_s: float, silent: Periods) -> None:
    senders = by_senders(failed_s)
    assert senders.read({}, 20.0) == silent
    senders.settle({}, [], 10.5)
    assert senders.read({}, 20.0) == silent


@pytest.mark.parametrize(("from_s", "now_s", "counts"), [(10.0, 13.0, False), (10.0, 13.1, True)])
def test_clients_stand_in_for_rare_senders_after_three_seconds(
    from_s: float, now_s: float, counts: bool
) -> None:
    own = [(from_s, inf)]
    assert by_senders(every_s=60.0).read({("db", ""): own}, now_s) == (own if counts else [])


def test_an_answer_to_a_sender_ends_every_earlier_silence() -> None:
    assert by_senders(9.0).read({}, 20.0) == [(9.0, 10.0)]
    assert by_senders(every_s=60.0).read({("db", ""): [(9.0, inf)]}, 20.0) == [(9.0, 10.0)]


@pytest.mark.parametrize(
    ("away", "to_s"),
    [
        ((12.0, 30.0), 14.0),
        ((12.1, 30.0), inf),
        ((5.0, 10.0), 14.0),
        ((5.0, 9.9), inf),
        ((NEVER, inf), inf),
    ],
)
def test_a_failure_of_a_sender_that_is_down_stands_for_one_request(
    away: tuple[float, float], to_s: float
) -> None:
    assert by_senders(11.0).read({("app", ""): [away]}, 40.0) == [(11.0, to_s)]


def test_a_failure_is_judged_again_until_it_has_settled() -> None:
    senders = by_senders(11.0)
    senders.settle({}, [], 11.0)
    assert senders.read({("app", ""): [(11.0, inf)]}, 40.0) == [(11.0, 14.0)]


def test_a_failure_that_is_noted_after_its_time_has_settled_is_ignored() -> None:
    senders = by_senders()
    senders.settle({}, [], 12.0)
    senders.note("app", 11.0, 11.0, answered=False)
    assert senders.read({}, 40.0) == []


@pytest.mark.parametrize(("until_s", "kept"), [(13.9, [(11.0, 14.0)]), (14.0, [])])
def test_settling_keeps_a_silence_only_while_it_lasts(until_s: float, kept: Periods) -> None:
    senders, clients = by_senders(11.0), {("app", ""): [(11.0, inf)]}
    senders.settle(clients, senders.read(clients, 40.0), until_s)
    assert senders.read(clients, 40.0) == kept


def test_settling_forgets_the_pauses_between_earlier_answers() -> None:
    senders, clients = by_senders(), {("db", ""): [(2.0, 8.0)]}
    assert senders.read(clients, 11.0) == [(2.0, 8.0)]
    senders.settle(clients, [], 11.0)
    assert senders.read(clients, 11.0) == []


@pytest.mark.parametrize(("read_s", "silent"), [(13.0, []), (13.1, [(11.0, inf)])])
def test_only_a_vm_that_answers_goes_on_answering_in_skipped_time(
    read_s: float, silent: Periods
) -> None:
    senders = by_senders(11.0)
    senders.skip(read_s, 100.0)
    assert senders.read({}, read_s + 100.0) == silent


def test_a_late_failure_does_not_hide_those_that_are_noted_after_it() -> None:
    senders = by_senders()
    senders.settle({}, [], 12.0)
    for at_s in (11.0, 13.0):
        senders.note("app", at_s, at_s, answered=False)
    assert senders.read({}, 40.0) == [(13.0, inf)]


def test_a_failure_before_the_last_answer_does_not_hide_the_next_silence() -> None:
    senders = by_senders(11.0)
    senders.note("app", 20.0, 20.0, answered=True)
    senders.note("app", 21.0, 21.0, answered=False)
    senders.settle({}, [], 22.0)
    assert senders.read({}, 40.0) == [(21.0, inf)]


def test_settling_within_skipped_time_keeps_the_later_answers() -> None:
    senders = by_senders()
    senders.skip(10.0, 100.0)
    senders.note("app", 111.0, 111.0, answered=False)
    senders.note("app", 115.0, 115.0, answered=True)
    senders.settle({}, [], 109.0)
    assert senders.read({}, 115.0) == [(111.0, 115.0)]


def test_nothing_is_kept_of_settled_failures_before_an_answer() -> None:
    failed, answered = by_senders(8.0, 9.0), by_senders()
    for senders in (failed, answered):
        senders.settle({}, [], 11.0)
    assert vars(failed) == vars(answered)
