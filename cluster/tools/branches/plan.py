"""Branches that a user asks for: their common instant, their names and their changes."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.simulated.runs.changes import (
    AddedFault,
    CallHead,
    CallStep,
    GivenOrder,
    LeftOutFault,
    RunChange,
    SentRequest,
)
from cluster.simulated.runs.disturbances import schedule_of
from cluster.simulated.runs.manifest import Manifest
from cluster.simulated.runs.run import RunRequest
from cluster.tools.branches.branching import Branch
from cluster.tools.branches.texts.changes import changes_of, faults_in
from cluster.tools.branches.texts.faults import still_to_come
from cluster.tools.branches.texts.scene import Scene
from fusion.chaos.experiment.spec import ADD_HOST
from fusion.chaos.faults.schedule import Fault, in_order
from fusion.errors import InvalidInput
from fusion.spec import PresentDatacenter
from fusion.units import format_duration


@dataclass(frozen=True, slots=True)
class BranchPlan:
    """Branches at one instant, ``scene.at_s``: one for each of ``texts``, or just one without any.

    None of them has the faults ``left_out``, which ``without`` describes.
    """

    scene: Scene
    texts: tuple[str, ...]
    without: tuple[str, ...] = ()
    left_out: tuple[Fault, ...] = ()

    def branches(
        self, present: PresentDatacenter, vms: Sequence[str], folder: Path | None
    ) -> list[Branch]:
        """Return the branches of a run that has these hosts and ``vms`` at their instant.

        They are recorded in ``folder``; several have a folder each, with their number. Raises
        ``FusionError`` for a text with a name that does not exist then.
        """
        scene = replace(self.scene, datacenter=present, vms=tuple(vms), expected=False)
        return [
            Branch(name, changes, _place(folder, number, len(self.texts)))
            for number, (name, changes) in enumerate(self._changes(scene), start=1)
        ]

    def check(self) -> None:
        """Raise ``FusionError`` for mistakes that are certain before the instant is reached."""
        self._changes(self.scene)

    def _changes(self, scene: Scene) -> list[tuple[str, tuple[RunChange, ...]]]:
        common = tuple(LeftOutFault(scene.at_s, fault) for fault in self.left_out)
        later = replace(scene, change_count=scene.change_count + len(common))
        names = [f"without {' '.join(text.split())}" for text in self.without]
        if not self.texts:
            return [("; ".join(names), common)]
        return [
            ("; ".join([*names, " ".join(text.split())]), _once(common + changes_of(text, later)))
            for text in self.texts
        ]


def _once(changes: Sequence[RunChange]) -> tuple[RunChange, ...]:
    """Return ``changes`` without those that leave a fault out again: several texts can match it."""
    left_out: set[Fault] = set()
    found: list[RunChange] = []
    for change in changes:
        if isinstance(change, LeftOutFault):
            if change.fault in left_out:
                continue
            left_out.add(change.fault)
        found.append(change)
    return tuple(found)


def planned(
    manifest: Manifest, until_s: float | None, then: Sequence[str], without: Sequence[str]
) -> BranchPlan:
    """Return the plan of branches at ``until_s``; ``None``: just before the first fault that they
    are ``without``.

    Raises ``FusionError`` for an instant outside of the run, and for texts with mistakes.
    """
    request, end_s = manifest.request, manifest.simulated_s
    scene = _scene(manifest, 0.0 if until_s is None else until_s)
    found = [fault for text in without for fault in faults_in(text, scene)]
    if until_s is None:
        if not found:
            raise InvalidInput("--until: specify when the branch starts, for example --until 55s")
        first_s = min(fault.at_s for fault in found)
        scene = replace(scene, at_s=_check_before(first_s, request))
    elif until_s >= end_s:
        raise InvalidInput(
            f"--until: the recorded run ends at {format_duration(end_s)}; choose an earlier time"
        )
    left_out = [
        fault for text in without for fault in still_to_come(faults_in(text, scene), scene.at_s)
    ]
    plan = BranchPlan(scene, tuple(then), tuple(without), in_order(dict.fromkeys(left_out)))
    if not any(map(_adds_host, request.changes)):  # else only the repetition has the names
        plan.check()
    return plan


def _adds_host(change: RunChange) -> bool:
    match change:
        case GivenOrder(name=name):
            return name == ADD_HOST
        case SentRequest(method=method) | CallStep(head=CallHead(method=method)):
            return method.endswith("/AddHost")
    return False


def _scene(manifest: Manifest, at_s: float) -> Scene:
    request = manifest.request
    return Scene(
        at_s=at_s,
        end_s=manifest.simulated_s if manifest.interrupted else request.for_s,
        datacenter=request.datacenter,
        vms=tuple(planned.spec.name for planned in request.datacenter.vms),
        faults=_faults(request),
        change_count=len(request.changes),
        expected=request.orders_every_s is not None or bool(request.changes),
    )


def _faults(request: RunRequest) -> tuple[Fault, ...]:
    """Return the faults that ``request`` has, with those of its changes."""
    left_out = [each.fault for each in request.changes if isinstance(each, LeftOutFault)]
    added = [each.fault for each in request.changes if isinstance(each, AddedFault)]
    return in_order(fault for fault in (*schedule_of(request), *added) if fault not in left_out)


def _check_before(instant_s: float, request: RunRequest) -> float:
    """Return the last instant of checks before ``instant_s``, or 0 if there is none."""
    tick_s = request.datacenter.tick_s
    return max(0.0, (math.ceil(instant_s / tick_s - 0.5) - 0.5) * tick_s)


def _place(folder: Path | None, number: int, count: int) -> Path | None:
    return folder / str(number) if folder is not None and count > 1 else folder
