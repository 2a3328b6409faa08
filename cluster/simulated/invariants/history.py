"""Recent events of hosts and VMs, for the report of a violation."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cluster.rpc.enumerations import VM_STATE_OF
from cluster.simulated.invariants.scene import Instances, Scene
from fusion.arrays import grown, places
from fusion.vms.states import vm_id

#: Number of changes at agents that are kept.
KEPT = 4096

#: Entities of a line (none where it concerns everything), and the line.
Line = tuple[tuple[str, ...], str]


class History:
    """Records changes at agents; those at the VRM are in its own events."""

    def __init__(self, scene: Scene) -> None:
        self._scene = scene
        self._answers = scene.answers
        self._vrm_up = False
        self._happened: deque[tuple[float, Line | _Move]] = deque(maxlen=KEPT)

    def update(self) -> None:
        """Record the changes since the last call."""
        scene = self._scene
        if scene.vrm_up is not self._vrm_up:
            self._vrm_up = scene.vrm_up
            self._note((), f"the VRM {'is responding' if scene.vrm_up else 'is not responding'}")
        if scene.answers_changed:
            for row in places(scene.answers != grown(self._answers, len(scene.answers))).tolist():
                does = "answers" if scene.answers[row] else "is not responding"
                self._note((scene.names[row],), f"host {scene.names[row]} {does}")
            self._answers = scene.answers
        for process, before in scene.moved.items():
            self._happened.append((scene.now_s, _Move(before, process.held)))

    def of(self, entities: Sequence[str], last: int) -> list[str]:
        """Return the ``last`` lines about any of ``entities``, or about everything."""
        scene, wanted = self._scene, set(entities)
        lines = [
            (time_s, f"{time_s:12.6f}  {text}")
            for time_s, what in self._happened
            for about, text in (what.lines(scene.names) if isinstance(what, _Move) else (what,))
            if not about or wanted.intersection(about)
        ][-last:]
        if scene.facts is not None and self._vrm_can_be_read() and entities:
            lines += [
                (event.time_s, f"{event.time_s:12.6f}  VRM: {event.message} [{event.kind}]")
                for event in scene.facts.events(entities, last)
            ]
        return [line for _, line in sorted(lines, key=lambda line: line[0])][-last:]

    def _vrm_can_be_read(self) -> bool:
        """Return whether the VRM's process lives; its store is closed with it."""
        world = self._scene.world
        process, vrm = world.vrm_process, world.vrm
        alive = process is not None and process.alive
        return alive and vrm is not None and vrm.facts is self._scene.facts

    def _note(self, about: tuple[str, ...], text: str) -> None:
        self._happened.append((self._scene.now_s, (about, text)))


@dataclass(frozen=True, slots=True)
class _Move:
    """VMs on the hosts of one process before and after a check; formatted only on request."""

    before: Instances
    after: Instances

    def lines(self, names: Sequence[str]) -> Iterator[Line]:
        before, after = _states(self.before), _states(self.after)
        for (number, row), state in after.items():
            if before.get((number, row)) != state:
                vm, host = vm_id(number), names[row]
                yield (vm, host), f"VM {vm} is {VM_STATE_OF[state]} on host {host}"
        for number, row in before:
            if (number, row) not in after:
                vm, host = vm_id(number), names[row]
                yield (vm, host), f"VM {vm} is no longer on host {host}"


def _states(instances: Instances) -> dict[tuple[int, int], int]:
    """Return the state of each instance by VM and host."""
    return {(number, row): state for number, row, state in instances.columns.T.tolist()}
