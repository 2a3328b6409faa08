"""Scripts of faults and orders. They are drawn before the file, which then gets what they need."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from cluster.api.orders.table import COMMANDS
from fusion.chaos.faults.kinds import FaultKind
from tests.support.generated.capabilities import Capability, Choices, Selection, capabilities
from tests.support.generated.plans import LAST_TASK, Step


def draw_script(selection: Selection, random: Random) -> list[Step]:
    """Return faults among sequences of orders, and add their capabilities to ``selection``."""
    faults, sequences = random.choice([(0, 5), (1, 3), (2, 3), (3, 2), (3, 1), (3, 0)])
    script = list(_draw_orders(sequences, selection, random))
    for fault in _draw_faults(faults, selection, random):
        script.insert(random.randint(0, len(script)), fault)
    if script and random.random() < 0.3:  # measurements have only just begun then
        script[0] = replace(script[0], after_s=0)
    return script


def draw_rare_steps(selection: Selection, random: Random) -> list[Step]:
    """Return the steps for one fault kind or command, and add their capability to ``selection``.

    All kinds and commands are equally likely here, however few entries of the table have them.
    """
    wanted = random.choice([*FaultKind, *COMMANDS])
    entries = [
        (capability, steps)
        for capability in capabilities().values()
        for steps in _all_steps_of(capability, random)
        if any(wanted == (step.fault or _command_of(step.order)) for step in steps)
    ]
    random.shuffle(entries)
    return next((steps for capability, steps in entries if selection.add(capability)), [])


def _all_steps_of(capability: Capability, random: Random) -> Iterator[list[Step]]:
    for entry in capability.faults:
        yield [fault_step(entry, random)]
    for sequence in capability.orders:
        yield list(_steps_of(sequence, random))


def _command_of(order: str) -> str:
    return next(name for name in COMMANDS if f"{order} ".startswith(f"{name} "))


def insert_step(script: list[Step], step: Step, random: Random) -> None:
    """Put a skip or a resume behind a fault if there is one, at a random phase of a second."""
    places = [index + 1 for index, it in enumerate(script) if it.fault]
    place = random.choice(places or range(len(script) + 1))
    after_s = random.choice([1, 8, 15]) + random.choice([0, 0, 0.25, 0.5, 0.999])
    script.insert(place, replace(step, after_s=after_s))
    if places and step.skip_s and script[place - 1].lasts_s and random.random() < 0.5:
        script[place - 1] = replace(script[place - 1], lasts_s=step.skip_s)


def insert_steps_of(capability: Capability, script: list[Step], random: Random) -> None:
    """Add one of the faults of ``capability``, and to half of the scripts one of its sequences."""
    if capability.orders and random.random() < 0.5:
        script += _steps_of(random.choice(capability.orders), random)
    if capability.faults:
        weights = [entry.get("weight", 1) for entry in capability.faults]
        (entry,) = random.choices(capability.faults, weights)
        script.insert(random.randint(0, len(script)), fault_step(entry, random))


def fault_step(entry: Mapping[str, Any], random: Random) -> Step:
    """Return a step for one of the ``faults`` of a capability."""
    options = Choices(random).choose_all(entry)
    kind = FaultKind(options.pop("fault"))
    options.pop("weight", None)
    has_duration = kind.spec.has_duration or "lasts" in options
    durations_s = options.pop("lasts", [3, 12, 20, 40])
    return Step(
        after_s=random.choice([0.5, 1, 3, 6.25, 15]),
        fault=kind.value,
        target=options.pop("target", ""),
        leader_of=options.pop("leader_of", ""),
        lasts_s=random.choice(durations_s) if has_duration else 0,
        options=options,
    )


def _draw_faults(count: int, selection: Selection, random: Random) -> Iterator[Step]:
    table = [(it, entry) for it in capabilities().values() for entry in it.faults]
    weights = [entry.get("weight", 1) for _, entry in table]
    for capability, entry in random.choices(table, weights, k=count):
        if selection.add(capability):
            yield fault_step(entry, random)


def _draw_orders(count: int, selection: Selection, random: Random) -> Iterator[Step]:
    table = [(it, sequence) for it in capabilities().values() for sequence in it.orders]
    for capability, sequence in random.sample(table, count):
        if selection.add(capability):
            yield from _steps_of(sequence, random)


def _steps_of(sequence: Sequence[Any], random: Random) -> Iterator[Step]:
    orders = Choices(random).choose_all(sequence)
    if len(orders) > 1 and random.random() < 0.2:  # leaves states such as maintenance mode
        orders.pop()
    for order in orders:
        if isinstance(order, dict):  # a fault, without which the next orders do nothing
            yield replace(fault_step(order, random), lasts_s=20)
        else:
            yield Step(0 if LAST_TASK in order else random.choice([1, 3, 3, 10]), order=order)
