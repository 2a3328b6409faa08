"""A datacenter as JSON, and back: the resolved form, independent of the files it was read from.

Facts are dataclasses; writer and reader follow their annotations. Where several types are possible,
as with workloads, ``kind`` names the one in use.
"""

from __future__ import annotations

import base64
import binascii
import dataclasses
import json
import math
import sys
import types
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from enum import Enum
from functools import cache
from typing import Any, Union, cast, get_args, get_origin, get_type_hints

from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.availability.sites import SecondSite, SiteGroup
from fusion.chaos.faults.distributions import Duration
from fusion.chaos.faults.kinds import PLANNED_KINDS
from fusion.chaos.faults.plan import Between, FaultPlan, plan_fields, plan_values, recurrence
from fusion.errors import InvalidInput
from fusion.hosts.changes import HostHistory
from fusion.networks.switching.config import NetworkConfig
from fusion.settings.fault_tolerance import PairSettings
from fusion.settings.gpus import HostGpus
from fusion.settings.programs import Programs
from fusion.spec import ClusterSpec, Datacenter

#: Version of files with a datacenter. It rises when a field changes its meaning; new fields have
#: defaults instead. Files of versions before the first have none.
FORMAT = 1

#: Fields of earlier versions that had no effect.
_FORMER: dict[Any, frozenset[str]] = {ClusterSpec: frozenset({"drs"})}

#: Types of values that JSON has as they are.
_PLAIN = frozenset({str, int, bool, types.NoneType})


def to_json(datacenter: Datacenter, *, with_secrets: bool = False) -> dict[str, Any]:
    """Return ``datacenter`` as mappings, lists, text and numbers that JSON represents exactly.

    Records and reports are passed on, so alarm receivers and programs, which may have secrets, are
    written only on request.
    """
    written = _write(datacenter if with_secrets else _without_receivers(datacenter), Datacenter)
    assert isinstance(written, dict)
    if with_secrets and datacenter.programs is not None:
        written["programs"] = _write(datacenter.programs, Programs)
    return written


def _without_receivers(datacenter: Datacenter) -> Datacenter:
    site = datacenter.second_site
    return dataclasses.replace(
        datacenter,
        alarms=dataclasses.replace(datacenter.alarms, webhooks=(), syslog=()),
        second_site=site
        and dataclasses.replace(site, datacenter=_without_receivers(site.datacenter)),
    )


def to_text(datacenter: Datacenter) -> str:
    """Return the content of a file with ``datacenter``, and with the version of its format."""
    tree = {"format": FORMAT, **to_json(datacenter, with_secrets=True)}
    return json.dumps(tree, ensure_ascii=False, allow_nan=False) + "\n"


def from_json(tree: object) -> Datacenter:
    """Return the datacenter of ``to_json``. Raises ``InvalidInput`` with the place of a mistake."""
    if isinstance(tree, dict) and "format" in tree:
        tree = dict(tree)
        if (number := tree.pop("format")) not in range(1, FORMAT + 1):
            raise InvalidInput(f"configuration.format: this version can't read format {number!r}")
    datacenter = record_from_json(Datacenter, tree, "configuration")
    if not _marks_full_datastores(tree):
        from fusion.policy.launch_space import with_full_datastores

        return with_full_datastores(datacenter)
    return datacenter


def _marks_full_datastores(tree: Any) -> bool:
    """Return whether a valid ``tree`` has ``is_full_at_launch``, which versions up to 0.5 lack."""
    stores = (store for array in tree.get("arrays", ()) for store in array["datastores"])
    return all("is_full_at_launch" in store for store in stores)


def record_to_json(record: object) -> Any:
    """Return another dataclass of the model, such as an experiment, in the same form."""
    return _write(record, type(record))


def record_from_json[T](kind: type[T], tree: object, place: str) -> T:
    """Return the dataclass of ``record_to_json``. Raises ``InvalidInput`` with ``place``."""
    try:
        found: T = _reader(cast(Any, kind))(tree)
    except _Mistake as mistake:
        inner = "".join(reversed(mistake.places))
        raise InvalidInput(f"{place}{inner}{mistake.sentence}") from None
    return found


def _write(value: Any, hint: Any) -> Any:
    kind: Any = type(value)
    if kind in _PLAIN:
        return value
    if isinstance(value, float):
        return "infinite" if math.isinf(value) else value
    if isinstance(value, FaultPlan):
        return _write_plan(value)
    if _is_record(kind):
        fields = _hints(kind).items()
        record = {name: _write(getattr(value, name), inner) for name, inner in fields}
        if kind is Datacenter:
            del record["programs"]
        return {"kind": kind.__name__, **record} if _has_several(hint) else record
    if isinstance(value, tuple):
        hints_of = get_args(hint)
        inner = hints_of[0] if hints_of else Any
        return [_write(item, inner) for item in value]
    if isinstance(value, frozenset):
        return sorted(_write(item, Any) for item in value)
    if isinstance(value, Mapping):
        return {name: _write(item, get_args(hint)[1]) for name, item in value.items()}
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, datetime):
        return value.isoformat()
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return value


@cache
def _is_record(kind: type) -> bool:
    return dataclasses.is_dataclass(kind)


@cache
def _has_several(hint: Any) -> bool:
    """Return whether several dataclasses are possible at a place."""
    return sum(dataclasses.is_dataclass(kind) for kind in _kinds(hint)) > 1


#: Types of the values in plans of faults; the others are numbers.
_PLAN_TYPES: dict[str, Any] = {
    "after": Duration,
    "lasts": Duration,
    "between": tuple[Between, ...],
    "planes": tuple[str, ...],
}


def _write_plan(plan: FaultPlan) -> dict[str, Any]:
    """Return one mapping per kind, in which its parameters stand beside its statistics."""
    record: dict[str, Any] = {"heal_s": plan.heal_s}
    for kind in PLANNED_KINDS:
        values = plan_values(kind, plan.kinds[kind]) if kind in plan.kinds else None
        record[kind.value] = values and {
            name: _write(value, _PLAN_TYPES.get(name, float)) for name, value in values.items()
        }
    return record


#: Turns a value of JSON into one of a datacenter. Raises ``_Mistake``.
_Reader = Callable[[Any], Any]


class _Mistake(Exception):
    """A mistake in the JSON; ``places`` lead to it, the innermost first."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.places: list[str] = []


@cache
def _reader(hint: Any) -> _Reader:
    """Return the reader for values of a type; there is one for each, since they are many."""
    if hint is Any:
        return lambda value: value
    kinds = tuple(kind for kind in _kinds(hint) if kind is not types.NoneType)
    read = _reader_of_kinds(kinds) if len(kinds) > 1 else _reader_of(kinds[0])
    if types.NoneType in _kinds(hint):
        return lambda value: None if value is None else read(value)
    return read


def _reader_of(kind: Any) -> _Reader:
    if kind is FaultPlan:
        return _read_plan
    if kind is SecondSite:  # it has a datacenter, whose reader is being made
        return _read_second_site
    if isinstance(kind, type) and dataclasses.is_dataclass(kind):
        record: Any = kind
        return _reader_of_record(record)
    if get_origin(kind) is tuple:
        return _reader_of_tuple(get_args(kind))
    if get_origin(kind) is frozenset:
        read_items = _reader_of_tuple((*get_args(kind), ...))
        return lambda value: frozenset(read_items(value))
    if get_origin(kind) is Mapping:
        return _reader_of_mapping(get_args(kind)[1])
    is_date = isinstance(kind, type) and issubclass(kind, datetime)  # or freezegun's stand-in
    convert = _date if is_date else _SIMPLE.get(kind, kind)

    def read(value: Any) -> Any:
        if type(value) is kind:
            return value
        try:
            return convert(value)
        except TypeError, ValueError, binascii.Error:
            raise _Mistake(f": {str(value)[:40]!r} is not a valid value") from None

    return read


def _reader_of_kinds(kinds: tuple[Any, ...]) -> _Reader:
    readers = {each.__name__: _reader(each) for kind in kinds for each in _with_subclasses(kind)}

    def read(value: Any) -> Any:
        name = value.get("kind") if isinstance(value, dict) else None
        if name not in readers:
            known = ", ".join(readers)
            raise _Mistake(f".kind: {name!r} is unknown; valid kinds: {known}")
        return readers[name]({key: item for key, item in value.items() if key != "kind"})

    return read


def _with_subclasses(kind: Any) -> Iterator[Any]:
    """Yield ``kind`` and its subclasses, since a record is written with the name of its class."""
    yield kind
    for subclass in kind.__subclasses__() if _is_record(kind) else ():
        # A dataclass with slots replaces its class, which stays a subclass until it is collected.
        if getattr(sys.modules[subclass.__module__], subclass.__name__, None) is subclass:
            yield from _with_subclasses(subclass)


def _read_second_site(value: Any) -> Any:
    return _reader_of_record(SecondSite)(value)


@cache
def _reader_of_record(kind: Any) -> _Reader:
    read_values, former = _reader_of_values(_hints(kind)), _FORMER.get(kind)

    def read(value: Any) -> Any:
        if former and isinstance(value, dict):
            value = {key: item for key, item in value.items() if key not in former}
        if kind is Datacenter and isinstance(value, dict):
            value = _with_marked_containers(value)
        facts = read_values(value)
        try:
            return kind(**facts)
        except TypeError as error:
            raise _Mistake(f": incomplete ({error})") from None

    return read


def _with_marked_containers(tree: dict[str, Any]) -> dict[str, Any]:
    """Mark the VMs that versions up to 0.6 name in an unknown fact of the kind ``containers``."""
    match tree:
        case {"unknowns": [*unknowns], "vms": [*vms]}:
            old = [it for it in unknowns if isinstance(it, dict) and it.get("kind") == "containers"]
            names = [it.get("name") for it in old]
            kept = [it for it in unknowns if it not in old]
            return tree | {"unknowns": kept, "vms": [_marked(vm, names) for vm in vms]}
    return tree


def _marked(vm: Any, containers: list[Any]) -> Any:
    match vm:
        case {"spec": {"name": name} as spec} if name in containers:
            return vm | {"spec": spec | {"container": True}}
    return vm


def _reader_of_values(hints: Mapping[str, Any]) -> _Reader:
    """Return the reader for a mapping whose keys are those of ``hints``."""
    readers = {name: _reader(hint) for name, hint in hints.items()}

    def read(value: Any) -> dict[str, Any]:
        if not isinstance(value, dict):
            raise _Mistake(": expected a mapping")
        found = {}
        for key, item in value.items():
            if key not in readers:
                raise _Mistake(
                    f".{key}: not supported by this version; replay it with the version that "
                    "wrote it"
                )
            try:
                found[key] = readers[key](item)
            except _Mistake as mistake:
                mistake.places.append(f".{key}")
                raise
        return found

    return read


def _reader_of_tuple(hints: tuple[Any, ...]) -> _Reader:
    """Return the reader for a list with items of these types; an ellipsis repeats the first."""
    first, readers = _reader(hints[0]), [_reader(hint) for hint in hints if hint is not ...]

    def read(value: Any) -> tuple[Any, ...]:
        if not isinstance(value, list):
            raise _Mistake(": expected a list")
        each = [first] * len(value) if hints[-1] is ... else readers
        found = []
        for index, (item, read_item) in enumerate(zip(value, each, strict=True)):
            try:
                found.append(read_item(item))
            except _Mistake as mistake:
                mistake.places.append(f"[{index}]")
                raise
        return tuple(found)

    return read


def _reader_of_mapping(hint: Any) -> _Reader:
    read_item = _reader(hint)

    def read(value: Any) -> dict[str, Any]:
        if not isinstance(value, dict):
            raise _Mistake(": expected a mapping")
        found = {}
        for name, item in value.items():
            try:
                found[name] = read_item(item)
            except _Mistake as mistake:
                mistake.places.append(f".{name}")
                raise
        return found

    return read


def _read_plan(record: Any) -> FaultPlan:
    hints: dict[str, Any] = {"heal_s": float, **{kind.value: Any for kind in PLANNED_KINDS}}
    read = _reader_of_values(hints)(record)
    kinds = {}
    for kind in PLANNED_KINDS:
        if read.get(kind) is None:
            continue
        fields = {name: _PLAN_TYPES.get(name, float) for name in plan_fields(kind)}
        try:
            kinds[kind] = recurrence(kind, _reader_of_values(fields)(read[kind]))
        except TypeError as error:
            raise _Mistake(f".{kind}: incomplete ({error})") from None
        except _Mistake as mistake:
            mistake.places.append(f".{kind}")
            raise
    return FaultPlan(kinds, read.get("heal_s", FaultPlan().heal_s))


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError
    return value


def _bool(value: object) -> bool:
    if not isinstance(value, bool):
        raise TypeError
    return value


def _date(value: Any) -> datetime:
    return datetime.fromisoformat(_text(value))


def _float(value: Any) -> float:
    return math.inf if value == "infinite" else float(value)


_SIMPLE: dict[Any, Any] = {
    str: _text,
    bool: _bool,
    float: _float,
    bytes: lambda value: base64.b64decode(value, validate=True),
}


def _kinds(hint: Any) -> tuple[Any, ...]:
    """Return the types that are possible at a place: members of a union, or the one type."""
    return get_args(hint) if get_origin(hint) is Union else (hint,)


#: Types that specifications import for type checkers only.
_RARE: dict[str, Any] = {
    kind.__name__: kind
    for kind in (
        *(Datacenter, FaultPlan, HostGpus, NetworkConfig, PairSettings),
        *(GuestClusterSpec, HostHistory, Programs, SecondSite, SiteGroup),
    )
}
# A table of prices is never stored, and its type would make each status import numpy.
_RARE["Tariff"] = Any


@cache
def _hints(kind: Any) -> dict[str, Any]:
    return get_type_hints(kind, localns=_RARE)
