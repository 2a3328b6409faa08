"""Schedules of faults as plain mappings, lists, text and numbers, for JSON and YAML."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import fields
from functools import cache
from typing import Any

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import PLANES, SECONDS, Direction, Quantity
from fusion.chaos.faults.schedule import Fault, Schedule, in_order
from fusion.errors import InvalidInput

#: Fields of a fault that are written only if they are true.
_FLAGS = ("to_the_end", "is_timed", "is_power_cut")


def to_records(schedule: Schedule) -> list[dict[str, Any]]:
    """Return one mapping per fault, with its parameters beside the common keys."""
    return [_record(fault) for fault in schedule]


def from_records(records: object) -> Schedule:
    """Return the schedule that ``to_records`` wrote. Raises ``InvalidInput`` with the place."""
    if not isinstance(records, list):
        raise InvalidInput("faults: must be a list of faults")
    return in_order(_fault(record, f"faults[{k}]") for k, record in enumerate(records))


def _record(fault: Fault) -> dict[str, Any]:
    record: dict[str, Any] = {"kind": fault.kind.value}
    record |= {"at_s": fault.at_s, "lasts_s": fault.lasts_s, "targets": list(fault.targets)}
    for each in fields(fault.parameters) if fault.parameters is not None else ():
        value = getattr(fault.parameters, each.name)
        if isinstance(value, tuple):
            value = list(value)
        record[each.name] = value.value if isinstance(value, Direction) else value
    return record | {flag: True for flag in _FLAGS if getattr(fault, flag)}


def _fault(record: object, place: str) -> Fault:
    if not isinstance(record, Mapping):
        raise InvalidInput(f"{place}: must be a fault with kind, at_s, lasts_s and targets")
    kind: FaultKind = _value(record, "kind", place, _COMMON["kind"])
    spec, (readers, required) = kind.spec, _parameters(kind)
    known = (*_COMMON, *readers)
    for key in record:
        if key not in (*known, *_FLAGS):
            raise InvalidInput(f"{place}.{key}: unknown key; valid keys: {', '.join(known)}")
    given = {
        name: _value(record, name, place, reader)
        for name, reader in readers.items()
        if name in record or name in required
    }
    common = {name: _value(record, name, place, reader) for name, reader in _COMMON.items()}
    common |= {flag: record.get(flag) is True for flag in _FLAGS}
    return Fault(**common, parameters=None if spec.parameters is None else spec.parameters(**given))


@cache
def _parameters(kind: FaultKind) -> tuple[dict[str, _Reader], frozenset[str]]:
    """Return the readers of the parameters of ``kind``, and the names of the required ones."""
    keys = kind.spec.keys
    readers = {key.field: _number(key.quantity) for key in keys}
    required = frozenset({"peers", *(key.field for key in keys if key.default is None)})
    return {**_OF_LINKS, **readers} if kind.spec.of_links else readers, required


#: Function that reads a value or raises ``ValueError``, and the description of its range.
_Reader = tuple[Callable[[object], Any], str]


def _value(record: Mapping[Any, Any], key: str, place: str, reader: _Reader) -> Any:
    read, wanted = reader
    if key not in record:
        raise InvalidInput(f"{place}.{key}: missing; expected {wanted}")
    try:
        return read(record[key])
    except ValueError as error:
        raise InvalidInput(
            f"{place}.{key}: {record[key]!r} is invalid; expected {wanted}"
        ) from error


def _number(quantity: Quantity) -> _Reader:
    def read(value: object) -> float:
        if isinstance(value, bool) or not isinstance(value, int | float):
            raise ValueError
        if not quantity.allows(value):
            raise ValueError
        return float(value)

    return read, quantity.wanted


def _names(value: object) -> tuple[str, ...]:
    if not isinstance(value, list) or not value or not all(isinstance(v, str) for v in value):
        raise ValueError
    return tuple(value)


def _planes(value: object) -> tuple[str, ...]:
    planes = _names(value)
    if any(plane not in PLANES for plane in planes):
        raise ValueError
    return planes


_COMMON: dict[str, _Reader] = {
    "kind": (lambda value: FaultKind(str(value)), f"one of {', '.join(FaultKind)}"),
    "at_s": _number(SECONDS),
    "lasts_s": _number(SECONDS),
    "targets": (_names, "a list of names"),
}
_OF_LINKS: dict[str, _Reader] = {
    "peers": (_names, "a list of names"),
    "direction": (lambda value: Direction(str(value)), f"one of {', '.join(Direction)}"),
    "planes": (_planes, f"a list of {', '.join(PLANES)}"),
}
