"""Faults: ``host_crash cna-03 for 60s``, with the parameters of ``fusion chaos inject``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from cluster.simulated.chaos.chaos import check_nodes
from cluster.simulated.runs.changes import AddedFault, LeftOutFault
from cluster.tools.branches.texts.scene import Scene
from fusion.base.names import format_names
from fusion.chaos.experiment.chosen_fault import chosen_fault
from fusion.chaos.faults.given import OF_LINKS, parameters
from fusion.chaos.faults.kinds import ENDS, FaultKind
from fusion.chaos.faults.parameters import Direction
from fusion.chaos.faults.schedule import Fault
from fusion.errors import InvalidInput, NotFound
from fusion.units import format_duration, parse_duration

#: Limit of the faults that a message names.
MOST_NAMED = 4

#: Keys of all faults, and other words for them and for those of links.
_LASTS = "for"
_SYNONYMS = {"lasts": _LASTS, "peer": "peers", "plane": "planes"}


def added_fault(kind: FaultKind, words: Sequence[str], scene: Scene) -> AddedFault:
    """Return the fault of ``kind`` that ``words`` describe: targets, and then keys with values.

    Raises ``FusionError`` where this datacenter cannot have it.
    """
    spec = kind.spec
    keys = (_LASTS, *(OF_LINKS if spec.of_links else ()), *(key.name for key in spec.keys))
    targets, given = _parts(words, keys)
    lasts_s = _duration(kind, given.pop(_LASTS, []), scene)
    targets = targets or ([spec.only_target] if spec.only_target else [])
    if not targets:
        role = spec.targets[0]
        example = scene.parties.all_of((role,))[:1] or ("NAME",)
        raise InvalidInput(f"{kind} needs a target; for example, {kind} {example[0]}")
    check_nodes(scene.datacenter, [kind])
    values = {name: _value(name, written, scene) for name, written in given.items()}
    wanted = parameters(kind, values, str)
    affected = scene.matches(targets, spec.targets)
    fault = chosen_fault(kind, affected, lasts_s, wanted, scene.parties)
    return AddedFault(replace(fault, at_s=scene.at_s))


def left_out_faults(kind: FaultKind, words: Sequence[str], scene: Scene) -> Iterator[LeftOutFault]:
    """Yield the faults of ``kind`` that are still to come, of the targets that ``words`` match.

    Raises ``NotFound`` where there is none, with the instants of those that have begun.
    """
    for fault in still_to_come(faults_of(kind, words, scene), scene.at_s):
        yield LeftOutFault(scene.at_s, fault)


def still_to_come(faults: Sequence[Fault], at_s: float) -> Sequence[Fault]:
    """Return the ``faults`` that begin after ``at_s``. Raises ``NotFound`` without any."""
    found = [fault for fault in faults if fault.at_s > at_s]
    if not found:
        begun = " and ".join(format_duration(round(fault.at_s, 3)) for fault in faults)
        raise NotFound(
            f"{_named(faults[0])} started at {begun}, but the branch starts at "
            f"{format_duration(at_s)}; choose an earlier --until, or remove it"
        )
    return found


def faults_of(kind: FaultKind, words: Sequence[str], scene: Scene) -> Sequence[Fault]:
    """Return the faults of ``kind`` in the run, of any of the targets that ``words`` match.

    Raises ``NotFound`` where there is none, with those that there are.
    """
    same = [fault for fault in scene.faults if fault.kind is kind]
    if words:
        targeted = {target for fault in same for target in fault.targets}  # also added hosts
        targets = set(
            words if targeted.issuperset(words) else scene.matches(words, kind.spec.targets)
        )
        same = [fault for fault in same if targets.intersection(fault.targets)]
    if same:
        return same
    wanted = f"{kind} on {', '.join(words)}" if words else kind.value
    alike = [fault for fault in scene.faults if fault.kind is kind] or scene.faults
    there = list(dict.fromkeys(_named(fault) for fault in alike))
    hint = f"it has {format_names(there, MOST_NAMED)}" if there else "it has no faults"
    raise NotFound(f"fault {wanted!r} not found in this run; {hint}")


def _named(fault: Fault) -> str:
    return f"{fault.kind} {' '.join(fault.targets)}"


def _parts(words: Sequence[str], keys: Sequence[str]) -> tuple[list[str], dict[str, list[str]]]:
    """Return the targets, and the words after each key: ``latency 20ms``, ``latency=20ms``."""
    targets: list[str] = []
    given: dict[str, list[str]] = {}
    current = targets
    for word in words:
        name, equals, value = word.partition("=")
        key = name.lstrip("-").lower()
        key = _SYNONYMS.get(key, key)
        if key in keys or (equals and key):
            current = given.setdefault(key, [])
            if value:
                current.append(value)
        else:
            current.append(word)
    return targets, given


def _value(key: str, written: Sequence[str], scene: Scene) -> Any:
    """Return the value of a parameter in the form of ``fusion chaos inject``."""
    if not written:
        raise InvalidInput(f"{key}: needs a value")
    if key == "peers":
        return scene.matches(written, ENDS)
    if key == "planes":
        return tuple(part.lower() for word in written for part in word.split(",") if part)
    if key == "direction":
        if written[0].lower() not in list(Direction):
            raise InvalidInput(f"direction: must be one of {', '.join(Direction)}")
        return Direction(written[0].lower())
    return " ".join(written)


def _duration(kind: FaultKind, written: Sequence[str], scene: Scene) -> float:
    """Return how long a fault lasts: without a duration, to the end of the run."""
    if not written:
        return scene.end_s - scene.at_s if kind.spec.has_duration else 0.0
    if not kind.spec.takes_duration:
        raise InvalidInput(f"{kind} has no duration; remove 'for {' '.join(written)}'")
    lasts_s = parse_duration(" ".join(written))
    if lasts_s <= 0:
        raise InvalidInput(
            f"{kind}: the duration must be greater than 0, not {' '.join(written)}; for example, "
            "60s"
        )
    return lasts_s
