"""Reservations of shared volumes, as tables."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import InvalidInput, Refused, ReservationConflict
from fusion.storage.reservations import Action, Reservation, ReservationCommand, ReservationType
from fusion.storage.shared_volumes import MAX_MEMBERS, check_may_leave, free_partition

A, B, C = 1, 2, 3
KEYS = {A: 0xA, B: 0xB}
WRITE, EXCLUSIVE, WRITE_ALL, EXCLUSIVE_ALL, WRITE_ONLY, EXCLUSIVE_ONLY = ReservationType
REGISTER, UNREGISTER, RESERVE, RELEASE, PREEMPT, CLEAR = Action

FREE = Reservation(KEYS)
OF_A = Reservation(KEYS, WRITE, A, 0xA)
OF_ALL = Reservation(KEYS, WRITE_ALL)
FOR_ALL = Reservation(KEYS, WRITE_ONLY, A, 0xA)
ORPHANED = OF_A.without(A)


@pytest.mark.parametrize(
    ("kind", "writers", "readers"),
    [
        (WRITE, [A], [A, B, C]),
        (EXCLUSIVE, [A], [A]),
        (WRITE_ALL, [A, B], [A, B, C]),
        (EXCLUSIVE_ALL, [A, B], [A, B]),
        (WRITE_ONLY, [A, B], [A, B, C]),
        (EXCLUSIVE_ONLY, [A, B], [A, B]),
    ],
)
def test_access_by_type(kind: ReservationType, writers: list[int], readers: list[int]) -> None:
    state = FREE.after(A, ReservationCommand(RESERVE, type=kind))
    assert [vm for vm in (A, B, C) if state.may_write(vm)] == writers
    assert [vm for vm in (A, B, C) if state.may_read(vm)] == readers


@pytest.mark.parametrize(
    ("before", "vm", "command", "after"),
    [
        (OF_A, A, (REGISTER, 7), Reservation({A: 7, B: 0xB}, WRITE, A, 7)),
        (OF_A, A, (RESERVE, 0, WRITE), OF_A),
        (OF_A, A, (RELEASE,), FREE),
        (OF_A, B, (RELEASE,), OF_A),
        (OF_A, A, (UNREGISTER,), Reservation({B: 0xB})),
        (OF_A, C, (UNREGISTER,), OF_A),
        (OF_A, B, (PREEMPT, 0xA), Reservation({B: 0xB}, WRITE, B, 0xB)),
        (OF_A, B, (PREEMPT, 0xA, WRITE_ALL), Reservation({B: 0xB}, WRITE_ALL)),
        (OF_A, A, (PREEMPT, 0xB), Reservation({A: 0xA}, WRITE, A, 0xA)),
        (OF_A, A, (PREEMPT, 0xA, EXCLUSIVE), Reservation(KEYS, EXCLUSIVE, A, 0xA)),
        (OF_A, B, (CLEAR,), Reservation()),
        (FREE, B, (PREEMPT, 0xA), Reservation({B: 0xB})),
        (OF_ALL, B, (RESERVE, 0, WRITE_ALL), OF_ALL),
        (OF_ALL, B, (PREEMPT, 0xA), Reservation({B: 0xB}, WRITE_ALL)),
        (OF_ALL, A, (UNREGISTER,), Reservation({B: 0xB}, WRITE_ALL)),
        (OF_ALL.without(A), B, (UNREGISTER,), Reservation()),
        (OF_ALL, B, (RELEASE,), FREE),
        (OF_ALL, B, (PREEMPT, 0), Reservation({B: 0xB}, WRITE_ALL)),
        (OF_ALL, B, (PREEMPT, 0, EXCLUSIVE), Reservation({B: 0xB}, EXCLUSIVE, B, 0xB)),
        (FOR_ALL, A, (UNREGISTER,), Reservation({B: 0xB})),
        (FOR_ALL, B, (UNREGISTER,), Reservation({A: 0xA}, WRITE_ONLY, A, 0xA)),
        (FOR_ALL, B, (RELEASE, 0, WRITE), FOR_ALL),
        (FOR_ALL, A, (RELEASE, 0, WRITE_ONLY), FREE),
        (FOR_ALL, B, (PREEMPT, 0xA), Reservation({B: 0xB}, WRITE_ONLY, B, 0xB)),
        (ORPHANED, B, (PREEMPT, 0xA), Reservation({B: 0xB}, WRITE, B, 0xB)),
        (ORPHANED, B, (RESERVE, 0, EXCLUSIVE), Reservation({B: 0xB}, EXCLUSIVE, B, 0xB)),
        (ORPHANED, B, (RELEASE,), ORPHANED),
    ],
)
def test_commands(before: Reservation, vm: int, command: tuple, after: Reservation) -> None:
    assert before.after(vm, ReservationCommand(*command)) == after


@pytest.mark.parametrize(
    ("before", "vm", "command"),
    [
        (FREE, C, (RESERVE, 0, WRITE)),
        (OF_A, C, (PREEMPT, 0xA)),
        (OF_A, C, (RELEASE,)),
        (OF_A, C, (CLEAR,)),
        (OF_A, B, (RESERVE, 0, WRITE)),
        (OF_A, A, (RESERVE, 0, EXCLUSIVE)),
        (OF_ALL, B, (RESERVE, 0, WRITE)),
        (OF_A, B, (PREEMPT, 0xC)),
        (OF_A, B, (PREEMPT, 0xB)),
        (OF_A, B, (PREEMPT, 0)),
        (FREE, B, (PREEMPT, 0)),
        (OF_A, A, (RELEASE, 0, EXCLUSIVE)),
        (FOR_ALL, B, (RESERVE, 0, WRITE_ONLY)),
    ],
)
def test_conflicts(before: Reservation, vm: int, command: tuple) -> None:
    with pytest.raises(ReservationConflict):
        before.after(vm, ReservationCommand(*command))


@pytest.mark.parametrize("command", [(REGISTER, 0), (REGISTER, 1 << 64), (PREEMPT, -1), (RESERVE,)])
def test_incomplete_commands(command: tuple) -> None:
    with pytest.raises(InvalidInput):
        FREE.after(A, ReservationCommand(*command))


def test_the_last_holder_keeps_the_volume_while_others_have_it() -> None:
    for state, vm, members in ((OF_A, B, 2), (OF_A, A, 1), (OF_ALL, A, 2), (FREE, A, 2)):
        check_may_leave(state, vm, members)
    for state, vm in ((OF_A, A), (OF_ALL.without(A), B)):
        with pytest.raises(Refused, match="holds the reservation"):
            check_may_leave(state, vm, 2)


def test_a_holder_that_comes_back_has_to_register_again() -> None:
    assert not ORPHANED.may_write(A)
    assert ORPHANED.after(A, ReservationCommand(REGISTER, 0xA)) == OF_A


def test_partitions_differ() -> None:
    taken: list[int] = []
    for vm in range(5, 5 + 2 * MAX_MEMBERS, 2):
        taken.append(free_partition(vm, taken))
    assert sorted(taken) == list(range(MAX_MEMBERS))


COMMANDS = st.builds(
    ReservationCommand, st.sampled_from(Action), st.integers(0, 3), st.sampled_from(ReservationType)
).filter(lambda command: command.key or command.action is not REGISTER)


@given(st.lists(st.tuples(st.sampled_from((A, B, C)), COMMANDS), max_size=25))
def test_a_reservation_always_has_a_registered_holder(commands: list) -> None:
    state = FREE
    for vm, command in commands:
        try:
            state = state.after(vm, command)
        except ReservationConflict:
            continue
        holders = [each for each in (A, B, C) if state.holds(each)]
        assert bool(holders) == (state.type is not None)
        assert state.holder_key == state.keys.get(state.holder, 0)
