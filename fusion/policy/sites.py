"""Choice of the site that serves a group of VMs, of two datacenters that replicate it.

Each change of site has a number, higher than all before. Odd ones belong to the site at which the
group was protected, even ones to the other, so that no number can be given twice. Both sites store
their *seat*, and state it to each other.

Everything here is a pure function of seats. ``tests/protocol_models/sites.py`` searches all orders
in which they can be called.
"""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple


class SiteRole(StrEnum):
    """Role of a site for one group.

    A ``RELEASING`` one stops its VMs, and sends its last changes. An ``ASKING`` one is to serve
    once the other has released the group. An ``OVERTAKEN`` one served until the other began by
    force, and has changes that nobody else has.
    """

    SERVING = "serving"
    FOLLOWING = "following"
    ASKING = "asking"
    RELEASING = "releasing"
    OVERTAKEN = "overtaken"


class GroupSeat(NamedTuple):
    """State of a group at one site: the highest number known there, and the role.

    ``sure`` is not durable: a site that has started again finds out first whether it still serves.
    """

    number: int
    role: SiteRole
    sure: bool = True


def first_seat(*, first: bool) -> GroupSeat:
    """Return the seat of a new group, at the site where it was protected or at the other one."""
    return GroupSeat(1, SiteRole.SERVING if first else SiteRole.FOLLOWING)


def owns(number: int, *, first: bool) -> bool:
    """Return whether a number belongs to the first site, or to the other one."""
    return number % 2 == int(first)


def next_number(number: int, *, first: bool) -> int:
    """Return the next number of a site above ``number``."""
    return number + (1 if owns(number + 1, first=first) else 2)


def may_start(seat: GroupSeat) -> bool:
    """Return whether VMs of the group may start at the site."""
    return seat.role is SiteRole.SERVING and seat.sure


def must_stop(seat: GroupSeat) -> bool:
    """Return whether VMs of the group that run at the site have to stop."""
    return seat.role is not SiteRole.SERVING


# --- what a site learns


def learn(seat: GroupSeat, other: GroupSeat, *, first: bool) -> GroupSeat:
    """Return the seat of a site after the other one has stated its own, at any time before."""
    if other.number < seat.number:
        return seat
    if other.role is SiteRole.FOLLOWING:
        return _learn_free(seat, other.number, first=first)
    if other.number == seat.number:
        return seat
    if other.role is SiteRole.ASKING:
        had = seat.role in (SiteRole.SERVING, SiteRole.RELEASING)
        return GroupSeat(other.number, SiteRole.RELEASING if had else SiteRole.FOLLOWING)
    kept = seat.role in (SiteRole.SERVING, SiteRole.RELEASING, SiteRole.OVERTAKEN)
    return GroupSeat(other.number, SiteRole.OVERTAKEN if kept else SiteRole.FOLLOWING)


def _learn_free(seat: GroupSeat, number: int, *, first: bool) -> GroupSeat:
    """Return the seat after the other site has neither served nor asked at ``number``."""
    if owns(number, first=first):  # it has released the group
        asked = seat == GroupSeat(number, SiteRole.ASKING, seat.sure)
        return GroupSeat(number, SiteRole.SERVING) if asked else seat
    # It had asked for the group, and gave that up: the group goes back.
    return GroupSeat(next_number(number, first=first), SiteRole.SERVING)


def confirm(seat: GroupSeat, other: GroupSeat) -> GroupSeat:
    """Return the seat after ``other`` has answered a question that was sent since the start."""
    return seat._replace(sure=True) if other.number <= seat.number else seat


def prove(seat: GroupSeat) -> GroupSeat:
    """Return the seat after a restart of the VRM, when VMs of the group turn out to run on.

    Then the site was never lost.
    """
    return seat._replace(sure=True)


def restart(seat: GroupSeat) -> GroupSeat:
    """Return the seat of a site that has started again, from what was durable."""
    return seat._replace(sure=False)


# --- what a site does


def ask(seat: GroupSeat, *, first: bool) -> GroupSeat:
    """Return the seat to be stored before the other site is asked for the group."""
    return GroupSeat(next_number(seat.number, first=first), SiteRole.ASKING)


def give_up(seat: GroupSeat) -> GroupSeat:
    """Return the seat of a site that wants the group no longer; it never uses the number again."""
    return seat._replace(role=SiteRole.FOLLOWING)


def release(seat: GroupSeat) -> GroupSeat:
    """Return the seat once all VMs have stopped, and the other site has stored all changes."""
    return seat._replace(role=SiteRole.FOLLOWING)


def force(seat: GroupSeat, *, first: bool) -> GroupSeat:
    """Return the seat of a site that serves without the consent of the other one."""
    return GroupSeat(next_number(seat.number, first=first), SiteRole.SERVING)


def discard(seat: GroupSeat) -> GroupSeat:
    """Return the seat after an operator has given up the changes that only this site has."""
    return seat._replace(role=SiteRole.FOLLOWING)


def end(seat: GroupSeat) -> GroupSeat:
    """Return the seat of a site that has ended a group which it serves, without the other one.

    It keeps the seat until the other site has removed the group: that one would else go on with its
    old VMs when it returns. It waits for no answer, also not after a restart.
    """
    return seat._replace(sure=True)


def accepts_copy(seat: GroupSeat, number: int) -> bool:
    """Return whether the site replaces its disks by a copy that was sent at ``number``."""
    return seat.role in (SiteRole.FOLLOWING, SiteRole.ASKING) and number >= seat.number


# --- clients


def accepts_answer(followed: int, number: int) -> bool:
    """Return whether clients that follow a number accept an answer of a site with another one."""
    return number >= followed
