"""Decisions of members and of the VRM about guest clusters, as tables."""

import pytest

from fusion.availability.guest_clusters.condition import (
    MemberView,
    State,
    obstacle_of,
    roles_of,
    state_of,
)
from fusion.availability.guest_clusters.roles import (
    ReservationStep,
    Role,
    Verb,
    VolumeObservation,
    next_step,
)
from fusion.availability.guest_clusters.signs import SIGN_BYTES, Sign, Silences
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.spec import VolumeSpec
from fusion.storage.reservations import Reservation, ReservationType

ONE, ALL = ReservationType.WRITE_EXCLUSIVE, ReservationType.WRITE_EXCLUSIVE_REGISTERED
KEYS = {1: 1, 2: 2, 3: 3}


def sign(order):
    return Sign("db-2", 2, "cna-2", 1, order, 0)


@pytest.mark.parametrize(
    ("reservation", "silent", "step"),
    [
        (Reservation(), (), ReservationStep(Verb.REGISTER)),
        (Reservation({2: 2}, ONE, 2, 2), (2,), ReservationStep(Verb.REGISTER)),
        (Reservation(KEYS), (), ReservationStep(Verb.RESERVE)),
        (Reservation(KEYS, ONE, 2, 2), (), ReservationStep(Verb.WAIT)),
        (Reservation(KEYS, ONE, 2, 2), (3,), ReservationStep(Verb.WAIT)),  # standbys write no signs
        (Reservation(KEYS, ONE, 2, 2), (2,), ReservationStep(Verb.PREEMPT, 2)),
        (Reservation({1: 1}, ONE, 2, 2), (2,), ReservationStep(Verb.PREEMPT, 2)),  # it was deleted
        (
            Reservation(KEYS, ONE, 1, 1),
            (2,),
            ReservationStep(Verb.SERVE),
        ),  # also after a lost answer
        (Reservation(KEYS, ALL), (), ReservationStep(Verb.SERVE)),
        (Reservation(KEYS, ALL), (3,), ReservationStep(Verb.PREEMPT, 3)),
    ],
)
def test_the_next_step_of_a_member(reservation, silent, step):
    assert (
        next_step(1, VolumeObservation(reservation, {}), silent, together=reservation.type is ALL)
        == step
    )


@pytest.mark.parametrize(
    ("reads", "silent_s"),
    [
        ([(0.0, 1), (0.5, 1), (1.0, 1)], 1.0),
        ([(0.0, 1), (0.5, 1), (1.0, 2)], 0.0),
        ([(0.0, 1), (30.0, 1)], 1.0),  # the reader stood still
        ([(0.0, 1), (1.0, 1), None, (9.0, 1), (10.0, 1)], -2.0),
        ([(0.0, 1), None, (9.0, 1), (9.5, 2), (10.0, 2)], 0.5),
    ],
)
def test_silence_counts_while_the_volume_can_be_read(reads, silent_s):
    silences = Silences(grace_s=3.0)
    for read in reads:
        if read is None:
            silences.note_failure()
        else:
            silences.note_read({2: sign(read[1])}, read[0])
    assert silences.of(2) == silent_s


def test_silence_continues_on_a_host_with_another_clock():
    here, there = Silences(3.0), Silences(3.0)
    for at_s in (0.0, 1.0):
        here.note_read({2: sign(1)}, at_s)
    there.restore(here.packed())
    for at_s in (500.0, 500.5):
        there.note_read({2: sign(1)}, at_s)
    assert there.of(2) == 1.5


def test_a_sign_fits_its_block_and_other_data_is_none():
    longest = Sign("v" * 63, 10**8, "h" * 63, 2**63, 2**63, 2**63)
    assert len(longest.encoded()) <= SIGN_BYTES
    assert Sign.decoded(longest.encoded()) == longest
    assert [Sign.decoded(data) for data in (b"", b"\xff\x00", b"7", b"[1]")] == [None] * 4


ACTIVE, STANDBY = MemberView(Role.ACTIVE, 0), MemberView(Role.STANDBY, 0)


@pytest.mark.parametrize(
    ("views", "unreached", "roles", "state"),
    [
        ({"a": ACTIVE, "b": STANDBY}, "", "active standby", State.REDUNDANT),
        ({"a": ACTIVE}, "", "active down", State.NO_STANDBY),
        ({"b": STANDBY._replace(alive=("a",))}, "a", "active standby", State.REDUNDANT),
        ({"b": STANDBY}, "a", "unknown standby", State.NO_ACTIVE),
        ({"a": ACTIVE, "b": MemberView(Role.ACTIVE, 1)}, "", "joining active", State.NO_STANDBY),
        ({}, "ab", "unknown unknown", State.UNKNOWN),
        ({}, "", "down down", State.NO_ACTIVE),
    ],
)
def test_the_condition_of_a_guest_cluster(views, unreached, roles, state):
    cluster = GuestClusterSpec("orders", ("a", "b"), VolumeSpec("ds", "san", 1))
    found = roles_of(cluster, views, set(unreached))
    assert (" ".join(found.values()), state_of(found)) == (roles, state)


@pytest.mark.parametrize(
    ("first", "second", "said"),
    [
        (ACTIVE, STANDBY._replace(full=True, unanswered=True), ""),
        (ACTIVE._replace(full=True), ACTIVE, "its volume or its datastore is full"),
        (ACTIVE._replace(unanswered=True), ACTIVE, ""),
        (ACTIVE._replace(unanswered=True), STANDBY, "its array is not responding"),
    ],
)
def test_obstacles_of_active_members(first, second, said):
    assert obstacle_of({"a": first.role, "b": second.role}, {"a": first, "b": second}) == said
