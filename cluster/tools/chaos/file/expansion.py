"""Converts the entries of an experiment file into an experiment."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.mistakes import did_you_mean, shown, suggest_key
from cluster.tools.chaos.file.commands import with_command
from cluster.tools.chaos.file.mistakes import without_duration
from cluster.tools.chaos.file.schema import ExperimentFile, FaultEntry, OrderEntry, SelectorEntry
from fusion.base.names import capitalised
from fusion.base.not_modelled import not_modelled
from fusion.chaos.experiment.figures import EXIT_CODE
from fusion.chaos.experiment.formatting import format_condition
from fusion.chaos.experiment.spec import (
    DATASTORE_ACTIONS,
    EVACUATE,
    EXPAND,
    GROUP_ACTIONS,
    HOST_ACTIONS,
    MOVE_VOLUME,
    VM_ACTIONS,
    Comparison,
    Condition,
    Experiment,
    ExperimentStep,
    Hypothesis,
    PlannedFault,
    Selector,
)
from fusion.chaos.faults.kind_hints import kind_hint, order_hint
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import PLANES, Direction, Parameters
from fusion.errors import InvalidInput
from fusion.settings.programs import CheckSpec

#: Kinds of the targets of orders that are not about VMs.
_ROLES = {
    **dict.fromkeys(HOST_ACTIONS, PartyRole.HOST),
    **dict.fromkeys(GROUP_ACTIONS, PartyRole.SITE_GROUP),
    **dict.fromkeys(DATASTORE_ACTIONS, PartyRole.DATASTORE),
}

#: An order that no check refuses.
_STAND_IN_ORDER = ExperimentStep(0.0, VM_ACTIONS[0], vms=Selector(role="vm", count=1))

#: Keys that other programs have for those of a fault.
_USUAL_KEYS = {
    **dict.fromkeys(("for", "duration", "length", "heal_after", "downtime"), "lasts"),
    **dict.fromkeys(("target", "host", "hosts", "vm", "vms", "node", "selector"), "targets"),
    **dict.fromkeys(("after", "start", "time", "when"), "at"),
    **dict.fromkeys(("type", "fault", "action"), "kind"),
}


def expand(
    file: ExperimentFile, scenario: str, sources: dict[str, str], mistakes: Mistakes
) -> Experiment:
    """Return the experiment of ``file``. Entries with ``mistakes`` have stand-ins, so that the
    others keep their places.
    """
    faults = [
        _fault(entry, index, file.duration, mistakes) or _stand_in(index)
        for index, entry in enumerate(file.faults)
    ]
    return Experiment(
        name=file.experiment,
        question=file.question,
        scenario=scenario,
        duration_s=file.duration,
        faults=tuple(faults),
        hypotheses=tuple(
            Hypothesis(entry.name or _name_of(entry.that), entry.that, entry.when, entry.tolerance)
            for entry in file.hypotheses
        ),
        aborts=tuple(file.aborts),
        expectations=(*file.expectations, *_of_checks(file)),
        orders=tuple(
            with_command(_order(entry, index, mistakes) or _STAND_IN_ORDER)
            for index, entry in enumerate(file.orders)
        ),
        settle_s=file.settle,
        look_s=file.look,
        seed=file.seed,
        random_faults=file.random_faults,
        sources=sources,
        live_expectations=tuple(file.live_expectations),
    )


def checks_of(file: ExperimentFile, folder: str) -> tuple[CheckSpec, ...]:
    """Return the checks of a ``file`` in ``folder``."""
    return tuple(CheckSpec(it.name, tuple(it.run), folder, it.timeout) for it in file.checks)


def _of_checks(file: ExperimentFile) -> list[Condition]:
    """Return the expectation of exit code 0 for each check for which none is written."""
    written = {each.pattern for each in file.expectations if each.figure == EXIT_CODE}
    names = dict.fromkeys(check.name for check in file.checks if check.name not in written)
    return [Condition(EXIT_CODE, Comparison.EQUAL, 0.0, name) for name in names]


def _stand_in(index: int) -> PlannedFault:
    """Return a fault that no check refuses."""
    return PlannedFault(
        name=f"stand-in-{index}",
        kind=FaultKind.HOST_HANG,
        at_s=0.0,
        lasts_s=1e-3,
        targets=Selector(role="host", count=1),
        peers=None,
        parameters=None,
    )


def selector(entry: SelectorEntry) -> Selector:
    return Selector(
        names=tuple(entry.names or ()),
        rack=entry.rack or "",
        role=entry.role or "",
        host_of=entry.host_of or "",
        leader_of=entry.leader_of or "",
        count=entry.count or 0,
        share=entry.share or 0.0,
    )


def _order(entry: OrderEntry, index: int, mistakes: Mistakes) -> ExperimentStep | None:
    known = (*VM_ACTIONS, MOVE_VOLUME, *HOST_ACTIONS, *GROUP_ACTIONS, *DATASTORE_ACTIONS)
    wanted = {
        action: selector(selected)
        for action in known
        if (selected := getattr(entry, action)) is not None
    }
    requested = [*(["do"] if entry.do is not None else []), *wanted]
    if len(requested) != 1:
        found = f"{' and '.join(requested)} are separate operations"
        actions = f"{', '.join(known[:-1])} or {known[-1]}, or do with any command"
        found = found if requested else "no operation is specified"
        mistakes.add(f"orders[{index}]", f"{found}; use one of {actions}")
        return None
    if entry.do is not None:
        return _command(entry, entry.do, f"orders[{index}]", mistakes)
    if entry.targets is not None:
        mistakes.add(
            f"orders[{index}].targets", f"{requested[0]} has its own targets; remove this key"
        )
        return None
    ((action, selected_parties),) = wanted.items()
    if bool(entry.device) + bool(entry.size) != (action == EXPAND):
        sentence = "specify either device or size, for example device: lun-2 or size: 3TiB"
        mistakes.add(
            f"orders[{index}]",
            sentence if action == EXPAND else "only expand accepts a device or size",
        )
        return None
    to = tuple(entry.to or ())
    if sentence := _misplaced_target(action, to, entry.volume):
        mistakes.add(f"orders[{index}]", sentence)
        return None
    return ExperimentStep(
        entry.at,
        action,
        may_fail=entry.may_fail,
        devices=tuple(entry.device or ()),
        size_bytes=entry.size or 0,
        to=to,
        volume=entry.volume or 0,
    ).about(_ROLES.get(action, PartyRole.VM), selected_parties)


def _command(entry: OrderEntry, text: str, place: str, mistakes: Mistakes) -> ExperimentStep | None:
    from cluster.api.orders.reading import read_order  # it imports all operations

    for key in (key for key in ("device", "size", "volume", "to") if key in entry.given):
        mistakes.add(
            f"{place}.{key}",
            "pass this as an option to the command in do, as you would in a terminal",
        )
    try:
        order = read_order(text, selected=entry.targets is not None)
    except InvalidInput as mistake:
        mistakes.add(f"{place}.do", str(mistake))
        return None
    step = ExperimentStep(entry.at, order.name, may_fail=entry.may_fail, arguments=order.arguments)
    if order.command.role is None:
        return step
    chosen = Selector(order.targets) if entry.targets is None else selector(entry.targets)
    return step.about(order.command.role, chosen)


def _misplaced_target(action: str, to: tuple[str, ...], volume: int | None) -> str:
    """Return the mistake in the keys of an order that belong to moves of volumes, if any."""
    if action == MOVE_VOLUME:
        return "" if len(to) == 1 else "specify one datastore, for example to: silver"
    if volume is not None:
        return "only move_volume accepts a volume"
    return "only move_volume and evacuate accept 'to'" if to and action != EVACUATE else ""


def _name_of(condition: Condition) -> str:
    words = format_condition(condition)
    return capitalised(words)


def _fault(
    entry: FaultEntry, index: int, duration_s: float, mistakes: Mistakes
) -> PlannedFault | None:
    place = f"faults[{index}]"
    if entry.kind not in list(FaultKind):
        hint = kind_hint(entry.kind, "targets: {rack: NAME}")
        mistakes.add(f"{place}.kind", f"{shown(entry.kind)} is not a fault kind; {hint}")
        is_order = bool(order_hint(entry.kind))  # which has other keys
        for key in (key for key in entry.others if key in _USUAL_KEYS and not is_order):
            mistakes.add(f"{place}.{key}", f"unknown key; did you mean {_USUAL_KEYS[key]}?")
        return None
    kind = FaultKind(entry.kind)
    targets = _targets(kind, entry.targets)
    parameters = _parameters(kind, entry, place, mistakes)
    if targets is None:
        if "targets" not in map(_USUAL_KEYS.get, entry.others):  # that key has its own mistake
            example = f"{{role: {kind.spec.targets[0]}, count: 1}}"
            mistakes.add(f"{place}.targets", f"missing; for example, targets: {example}")
        return None
    if kind.spec.can_be_timed and "lasts" in entry.given and not entry.lasts:
        mistakes.add(
            f"{place}.lasts", "must be greater than 0; use a value such as 10s, or remove it"
        )
    to_the_end = kind.spec.has_duration and "lasts" not in entry.given
    return PlannedFault(
        name=entry.name or f"{kind}-{index + 1}",
        kind=kind,
        at_s=entry.at,
        lasts_s=max(duration_s - entry.at, 0.0) if to_the_end else entry.lasts,
        targets=targets,
        peers=selector(entry.peers) if entry.peers is not None else None,
        parameters=parameters,
        to_the_end=to_the_end,
    )


def _targets(kind: FaultKind, entry: SelectorEntry | None) -> Selector | None:
    """Return the selector of ``entry``. Without one, it is the only party that ``kind`` can target,
    if there is just one.
    """
    if entry is not None:
        return selector(entry)
    role = kind.spec.only_target
    if role is PartyRole.SITE:  # the role would select both of two sites
        return Selector(names=(role.value,))
    return None if role is None else Selector(role=role)


def _parameters(kind: FaultKind, entry: FaultEntry, place: str, mistakes: Mistakes) -> Parameters:
    spec, written = kind.spec, entry.others
    readers: dict[str, tuple[str, Callable[[object], Any]]] = {
        key.name: (key.field, key.quantity.parse) for key in spec.keys
    }
    if spec.of_links:
        readers = {"direction": ("direction", _direction), "planes": ("planes", _planes), **readers}
    elif entry.peers is not None:
        mistakes.add(f"{place}.peers", f"{kind} is not a link fault; remove peers")
    given: dict[str, Any] = {}
    for key, value in written.items():
        if key not in readers:
            hint = _meant_key(key, [*_common_keys(kind), *readers], kind)
            mistakes.add(f"{place}.{key}", f"unknown key; {hint}")
            continue
        field, parse = readers[key]
        try:
            given[field] = parse(value)
        except InvalidInput as mistake:
            mistakes.add(f"{place}.{key}", str(mistake))
    missing = [key for key in spec.keys if key.default is None and key.field not in given]
    for each in missing:
        if each.name not in written:  # an invalid value has its own mistake
            example = f"for example, {each.name}: {each.example}"
            mistakes.add(f"{place}.{each.name}", f"missing, but required for {kind}; {example}")
    return None if missing or spec.parameters is None else spec.parameters(**given)


def _common_keys(kind: FaultKind) -> list[str]:
    """Return those keys of all faults that ``kind`` accepts."""
    accepts = {"lasts": kind.spec.takes_duration, "peers": kind.spec.of_links}
    return [key for key in FaultEntry.key_names() if accepts.get(key, True)]


def _meant_key(key: str, possible: Sequence[str], kind: FaultKind) -> str:
    """Return the end of a sentence about an unknown key of a fault."""
    if _USUAL_KEYS.get(key) == "lasts" and not kind.spec.takes_duration:
        return without_duration(kind)
    if key in SelectorEntry.key_names():
        return f"it belongs in faults[].targets.{key}"
    if key in ("until", "end", "heal_at") and kind.spec.takes_duration:
        return "specify its length instead of its end, such as lasts: 30s"
    if lacking := not_modelled(key):
        return lacking
    if key == "delay" and "latency" in possible:
        return "did you mean latency?"
    if key in ("between", "groups", "sides") and kind.spec.of_links:
        return "use targets for one side and peers for the other"
    if key in ("datastore", "array", "storage") and kind.spec.of_links:
        return "specify the array or pool as the other end, such as peers: san-1"
    if key in ("mode", "value", "percent", "percentage", "fraction") and not kind.spec.keys:
        return (
            f"{kind} accepts {', '.join(possible)}; to affect only some of the targets, use "
            'targets: {names: "web-*", share: 50%}, or count: 1'
        )
    return suggest_key(_USUAL_KEYS.get(key, key), possible, f"valid keys for {kind}")


def _direction(written: object) -> Direction:
    if written not in list(Direction):
        raise InvalidInput(
            f"{shown(written)} is not a direction; use one of {', '.join(Direction)}"
        )
    return Direction(str(written))


def _planes(written: object) -> tuple[str, ...]:
    planes = written if isinstance(written, list) else [written]
    for plane in planes:
        if plane not in PLANES:
            hint = did_you_mean(str(plane), PLANES)
            raise InvalidInput(f"{shown(plane)} is not a network plane; {hint}")
    return tuple(map(str, planes))
