"""Condition of a guest cluster, from the answers of those members that can be reached."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from enum import StrEnum
from typing import NamedTuple

from fusion.availability.guest_clusters.roles import Role
from fusion.availability.guest_clusters.spec import GuestClusterSpec

#: Roles of members without an answer: their guest does not work, or their host is not reached.
DOWN, UNKNOWN = "down", "unknown"


class MemberView(NamedTuple):
    """Answer of a member. It has seen recent signs of life of the others in ``alive``."""

    role: Role
    takeovers: int
    alive: tuple[str, ...] = ()
    full: bool = False  # its last entries found no room
    unanswered: bool = False  # the array does not confirm its writes


class State(StrEnum):
    REDUNDANT = "redundant"
    NO_STANDBY = "no-standby"
    NO_WRITES = "no-writes"
    NO_ACTIVE = "no-active"
    UNKNOWN = "unknown"


def roles_of(
    cluster: GuestClusterSpec, views: Mapping[str, MemberView], unreached: Collection[str]
) -> dict[str, str]:
    """Return the role of each member; the hosts of those in ``unreached`` do not answer.

    A member whose signs others see is active, also while its host is cut off from the VRM. One that
    has missed a takeover is not active, whatever it believes.
    """
    alive = {name for view in views.values() for name in view.alive}
    takeovers = max((view.takeovers for view in views.values()), default=0)
    roles: dict[str, str] = {}
    for name in cluster.vms:
        view = views.get(name)
        if view is not None:
            deposed = view.role is Role.ACTIVE and view.takeovers < takeovers
            roles[name] = Role.JOINING if deposed and not cluster.together else view.role
        elif name in unreached:
            roles[name] = Role.ACTIVE if name in alive else UNKNOWN
        else:
            roles[name] = DOWN
    return roles


def obstacle_of(roles: Mapping[str, str], views: Mapping[str, MemberView]) -> str:
    """Return why the active members take no entries, or "".

    All lack the room that one lacks. One whose writes have no answer may be cut off alone.
    """
    active = [views.get(name) for name, role in roles.items() if role == Role.ACTIVE]
    if any(view and view.full for view in active):
        return "its volume or its datastore is full"
    if active and all(view and view.unanswered for view in active):
        return "its array is not responding"
    return ""


def state_of(roles: Mapping[str, str]) -> State:
    """Return the state of a guest cluster. In mode together, active members stand by for each
    other.
    """
    found = list(roles.values())
    active, standbys = found.count(Role.ACTIVE), found.count(Role.STANDBY)
    if active:
        return State.REDUNDANT if active + standbys > 1 else State.NO_STANDBY
    return State.UNKNOWN if UNKNOWN in found and not standbys else State.NO_ACTIVE
