"""Obstacles to emptying a host: the reasons of its VMs, with each cause said once."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from fusion.base.names import some_of
from fusion.base.reasons import LackOfRoom, Reason, about, caused_by
from fusion.units import format_count

#: Obstacles that a refusal names at most.
NAMED = 5


class Shortage(NamedTuple):
    """Need of a VM beyond what a host has ``left``; ``worded`` gives an amount its name."""

    worded: Callable[[float], str]
    remedy: str
    need: float
    left: float


class NoRoomToLeave(LackOfRoom):
    """Reason of a VM that could leave but for its ``shortages``."""

    shortages: Sequence[Shortage] = ()


@dataclass(frozen=True, slots=True)
class Obstacle:
    """Cause that keeps ``vms`` on their host.

    ``reason`` is a sentence with a remedy. Overviews have the ``summary`` after the name of the
    host, and each of the ``remedies`` once for all hosts.
    """

    vms: tuple[str, ...]
    reason: str
    summary: str
    remedies: tuple[str, ...] = ()


def obstacles_of(host: str, reasons: Mapping[str, str]) -> list[Obstacle]:
    """Return the obstacles of ``host``, from the ``reasons`` of the VMs that stay, by name."""
    crowded: dict[str, Sequence[Shortage]] = {}
    alike: dict[tuple[str, str], list[str]] = {}
    for vm, reason in reasons.items():
        if isinstance(reason, NoRoomToLeave):
            crowded[vm] = reason.shortages
        elif isinstance(reason, Reason) and reason.remedy:
            alike.setdefault((reason.brief, reason.remedy), []).append(vm)
        else:
            alike.setdefault((f"that cannot leave ({reason})", ""), []).append(vm)
    obstacles = [_lack_of_room(host, crowded)] if crowded else []
    for (brief, remedy), vms in alike.items():
        summary = f"has {format_count(len(vms), 'VM')} {brief}"
        remedies = (remedy,) if remedy else ()
        if len(vms) == 1:
            text = about(vms[0], reasons[vms[0]], f"VM {vms[0]} cannot leave {host}")
        else:
            text = "; ".join((f"{host} {summary}: {some_of(vms)}", *remedies))
        reason = caused_by(text, *(reasons[vm] for vm in vms))
        obstacles.append(Obstacle(tuple(vms), reason, summary, remedies))
    return obstacles


def _lack_of_room(host: str, crowded: Mapping[str, Sequence[Shortage]]) -> Obstacle:
    """Return the amounts that one of the other hosts would need in addition to take the VMs."""
    by_resource: dict[Callable[[float], str], list[Shortage]] = {}
    for shortages in crowded.values():
        for shortage in shortages:
            by_resource.setdefault(shortage.worded, []).append(shortage)
    amounts, remedies = [], []
    for worded, alike in by_resource.items():
        lacking = sum(each.need for each in alike) - min(each.left for each in alike)
        amounts.append(f"{worded(lacking)} for {format_count(len(alike), 'VM')}")
        remedies.append(alike[0].remedy)
    vms = tuple(crowded)
    summary = f"needs another {' and '.join(amounts)}"
    remedies.append("stop VMs, or add a host")
    text = f"evacuating {host} {summary} ({some_of(vms)}) on the other hosts; {', '.join(remedies)}"
    return Obstacle(vms, LackOfRoom(text), summary, tuple(remedies))


def why_not_empty(reasons: Mapping[str, str]) -> str:
    """Return the obstacles of a host that was just named; of many, the first ones and a count."""
    obstacles = obstacles_of("it", reasons)
    named = [obstacle.reason for obstacle in obstacles[:NAMED]]
    if len(obstacles) > NAMED:
        named.append(f"and {len(obstacles) - NAMED} more")
    return caused_by("; ".join(named), *reasons.values())
