"""First volume of a running VM that moves to another array.

The VM runs at epoch 1 from the old array, which decides about it. The VRM has stored what the next
epochs mean: at 2 the volume is on the new array, which decides from then on; at 3 the move was
given up. Epochs from 4 on are those of restarts by HA. The rounds before the pause are left out,
since the last one copies whatever is missing.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from tests.protocol_models.engine import Model, Rule, Step, put

OLD, NEW = 0, 1
ARRAYS = "the old array", "the new array"
MOVED, BACK, RESTART = 2, 3, 4


class Config(NamedTuple):
    """Bounds of a search."""

    entries: int = 3
    crashes: int = 1
    verdicts: int = 1  # of HA about a host that lives


class Copy(NamedTuple):
    """Copy of the guest on a host."""

    epoch: int
    place: int
    phase: str = "runs"  # runs | paused | asks | asks-back | opens


class State(NamedTuple):
    epochs: tuple[int, int]  # of the VM on both arrays
    content: tuple[int, int]  # entries 1 to this one are there
    copies: tuple[Copy, ...]
    writes: frozenset[tuple[int, int, int]]  # on their way: epoch, array, entry
    asked: frozenset[int]  # epochs for which the old array was asked, from 1 on
    left: Config  # faults that may still come
    acknowledged: int = 0
    booting: int | None = None  # array from which HA is about to boot the VM
    failing: bool = False  # HA has taken the VM for dead, and has not asked the old array yet
    ran: int = 1  # highest epoch at which the VM has run
    tried: bool = False  # the volume moves once


class Moves(Model):
    """The hosts, both arrays and the VRM."""

    RULES: ClassVar = {
        "drain": Rule(
            "the host copies the rest when no write of the paused guest is on its way",
            "cluster/roles/agent/volumes/moving.py:VolumeMove._drain",
        ),
        "ask-back": Rule(
            "to give up, the host asks for the epoch back, and the guest waits for the answer",
            "cluster/roles/agent/volumes/moving.py:VolumeMove._ask_back",
        ),
        "purpose": Rule(
            "HA learns from the old array which epoch is current, and boots where that one is",
            "cluster/roles/vrm/volumes/live_moves.py:LiveMoves.settle",
        ),
        "bar-new": Rule(
            "before it boots from the new array, HA fences that, too",
            "cluster/roles/vrm/availability/fencing.py:Fencing.fence",
        ),
    }
    CONFIGS: ClassVar = {"move": Config(), "twice": Config(entries=2, crashes=2, verdicts=2)}

    config: Config

    def first(self) -> State:
        return State((1, 0), (0, 0), (Copy(1, OLD),), frozenset(), frozenset(), self.config)

    def steps(self, s: State) -> Iterator[Step]:
        yield from self.apply_writes(s)
        yield from self.decide(s)
        for copy in s.copies:
            who = f"the host (epoch {copy.epoch})"
            if s.left.crashes:
                left = s.left._replace(crashes=s.left.crashes - 1)
                yield Step(f"{who} dies", replaced(s, copy)._replace(left=left), False)
            yield from (self.serve if copy.phase == "runs" else self.move)(s, copy, who)
        yield from self.restart(s)

    # --- Arrays

    def apply_writes(self, s: State) -> Iterator[Step]:
        for write in sorted(s.writes):
            epoch, place, entry = write
            rest, what = s._replace(writes=s.writes - {write}), f"entry {entry} of epoch {epoch}"
            label = f"{ARRAYS[place]} stores {what}"
            if epoch != s.epochs[place]:
                yield Step(f"{ARRAYS[place]} refuses {what}", rest, True)
            elif epoch < s.ran:
                yield Step(label, "TWO INSTANCES: the older one writes", True)
            else:
                content = put(s.content, place, max(s.content[place], entry))
                after = rest._replace(content=content, acknowledged=max(entry, s.acknowledged))
                yield Step(label, after, True)

    def decide(self, s: State) -> Iterator[Step]:
        for epoch in sorted(s.asked):
            rest = s._replace(asked=s.asked - {epoch})
            if s.epochs[OLD] == 1:
                granted = rest._replace(epochs=put(s.epochs, OLD, epoch))
                yield Step(f"the old array grants epoch {epoch}", granted, True)
            else:
                yield Step(f"the old array refuses epoch {epoch}", rest, True)

    # --- Hosts

    def serve(self, s: State, copy: Copy, who: str) -> Iterator[Step]:
        """Serve a client, and pause the guest for the move."""
        epoch, place, _ = copy
        entry = s.content[place] + 1
        if entry <= self.config.entries and not any(write[0] == epoch for write in s.writes):
            writes = s.writes | {(epoch, place, entry)}
            yield Step(f"{who} writes entry {entry}", s._replace(writes=writes), False)
        if epoch == 1 and not s.tried:
            paused = replaced(s, copy, copy._replace(phase="paused"))
            yield Step(f"{who} pauses the guest", paused._replace(tried=True), False)
        if epoch < s.epochs[place]:
            yield Step(f"{who} finds its copy barred", replaced(s, copy), True)

    def move(self, s: State, copy: Copy, who: str) -> Iterator[Step]:
        """Finish a move, or give it up."""
        current, phase = s.epochs[OLD], copy.phase
        if phase == "paused":
            if not (self.has["drain"] and any(write[0] == copy.epoch for write in s.writes)):
                asks = replaced(s, copy, copy._replace(phase="asks"))._replace(
                    content=put(s.content, NEW, s.content[OLD]), asked=s.asked | {MOVED}
                )
                yield Step(f"{who} copies the rest, and asks for epoch {MOVED}", asks, True)
        elif current >= RESTART or (phase == "opens" and s.epochs[NEW] > MOVED):
            yield Step(f"{who} finds its copy barred", replaced(s, copy), True)
        elif phase == "opens":
            after = replaced(s, copy, Copy(MOVED, NEW))
            after = after._replace(epochs=put(s.epochs, NEW, MOVED), ran=MOVED)
            yield Step(f"{who} opens the new array, and the guest goes on", after, True)
        elif current == MOVED:
            opens = replaced(s, copy, copy._replace(phase="opens"))
            yield Step(f"{who} learns that the volume has moved", opens, True)
        elif current == BACK:
            after = replaced(s, copy, Copy(BACK, OLD))._replace(ran=BACK)
            yield Step(f"{who} lets the guest go on at the old array", after, True)
        elif phase == "asks" and self.has["ask-back"]:
            asks = replaced(s, copy, copy._replace(phase="asks-back"))
            asks = asks._replace(asked=s.asked | {BACK})
            yield Step(f"{who} gives up, and asks for epoch {BACK}", asks, False)
        elif phase == "asks":
            runs = replaced(s, copy, copy._replace(phase="runs"))
            yield Step(f"{who} gives up, and the guest goes on", runs, False)

    # --- The VRM

    def restart(self, s: State) -> Iterator[Step]:
        """Restart the VM from the place that the epoch stands for."""
        if s.booting is not None:
            yield self.boot(s, s.booting)
        elif s.failing:
            # Once the new array decides, the epoch of the old one stays.
            place = NEW if s.epochs[OLD] == MOVED and self.has["purpose"] else OLD
            fenced = put(s.epochs, place, max(RESTART, *(each + 1 for each in s.epochs)))
            epochs = fenced if place == OLD or self.has["bar-new"] else s.epochs
            after = s._replace(epochs=epochs, failing=False, booting=place)
            yield Step(f"HA gets the VM from {ARRAYS[place]}", after, True)
        elif not s.copies:
            yield Step("HA finds the VM dead", s._replace(failing=True), True)
        elif s.left.verdicts:
            left = s.left._replace(verdicts=s.left.verdicts - 1)
            yield Step("HA takes the VM for dead", s._replace(failing=True, left=left), False)

    def boot(self, s: State, place: int) -> Step:
        epoch = max(RESTART, s.epochs[place])
        label = f"the VM boots from {ARRAYS[place]} at epoch {epoch}"
        if s.content[place] < s.acknowledged:
            return Step(label, f"ENTRY LOST: {s.acknowledged} was acknowledged", True)
        epochs = put(s.epochs, place, epoch) if self.has["bar-new"] else s.epochs
        copies = tuple(sorted((*s.copies, Copy(epoch, place))))
        return Step(label, s._replace(copies=copies, booting=None, ran=epoch, epochs=epochs), True)

    # --- States

    def rests(self, s: State) -> bool:
        busy = s.failing or s.booting is not None or s.writes or s.asked
        return not busy and [copy.phase for copy in s.copies] == ["runs"]


def replaced(s: State, copy: Copy, now: Copy | None = None) -> State:
    """Return the state with ``now`` in place of a copy, or without it."""
    others = [each for each in s.copies if each != copy]
    return s._replace(copies=tuple(sorted([*others, now] if now else others)))
