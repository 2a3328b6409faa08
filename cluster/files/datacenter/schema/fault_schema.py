"""Schema of ``faults:`` and ``failure_rates:``, derived from the table of fault kinds."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import Entry, entry_class
from cluster.files.datacenter.schema.readers import After, Before, ChosenBy, Limits
from cluster.files.datacenter.schema.values import (
    ByteRate,
    Duration,
    DurationOrZero,
    LinkRate,
    Number,
    Percent,
    PercentAboveZero,
    Proportion,
    Whole,
    listed,
)
from fusion.chaos.faults import parameters
from fusion.chaos.faults.kinds import PLANNED_KINDS, FaultKind
from fusion.chaos.faults.plan import Between, plan_fields
from fusion.errors import InvalidInput

Link = Literal[
    "host-vrm",
    "host-host",
    "host-array",
    "host-gateway",
    "vrm-vrm",
    "vrm-arbiter",
    "array-array",
    "array-arbiter",
]
Plane = Literal["management", "storage", "migration", "service"]


def _constant(value: object) -> object:
    """Return the distribution that a plain duration is short for."""
    return {"kind": "constant", "value": value} if isinstance(value, str | int | float) else value


def _distinct(values: list[str]) -> list[str]:
    for index, value in enumerate(values):
        if value in values[:index]:
            raise InvalidInput(f"{value} is named twice; write it once")
    return values


class ConstantTime(Entry):
    kind: Literal["constant"]
    value: Duration


class UniformTime(Entry):
    kind: Literal["uniform"]
    low: DurationOrZero
    high: Duration


class ExponentialTime(Entry):
    kind: Literal["exponential"]
    mean: Duration


class WeibullTime(Entry):
    kind: Literal["weibull"]
    shape: Annotated[Number, Limits(above=0, most=100)]
    scale: Duration


class LogNormalTime(Entry):
    kind: Literal["lognormal"]
    median: Duration
    sigma: Annotated[Number, Limits(0, 10)]


Time = Annotated[
    Annotated[
        ConstantTime | UniformTime | ExponentialTime | WeibullTime | LogNormalTime,
        ChosenBy("kind"),
    ],
    Before(_constant),
]
Links = Annotated[list[Link], Before(listed), Limits(1), After(_distinct)]
Planes = Annotated[list[Plane], Before(listed), Limits(1), After(_distinct)]

#: Types and defaults of the keys that do not depend on the kind; ``...`` marks a required one.
_COMMON: dict[str, tuple[Any, Any]] = {
    "after": (Time, ...),
    "lasts": (Time, ...),
    "between": (Links, [each.value for each in Between]),
    "planes": (Planes, ["management", "storage", "migration", "service"]),
    "one_way_share": (Proportion, 0.0),
    "rack_share": (Proportion, 0.0),
}
_TYPES: dict[parameters.Quantity, Any] = {
    parameters.SECONDS: DurationOrZero,
    parameters.PERIOD: Duration,
    parameters.OFFSET: Duration,  # the sign is drawn
    parameters.SHARE: Proportion,
    parameters.INCREASE: Percent,
    parameters.PART: PercentAboveZero,
    parameters.BIT_RATE: LinkRate,
    parameters.BYTE_RATE: ByteRate,
    parameters.VLAN: Annotated[Whole, Limits(0, parameters.LAST_VLAN)],
}


def _entry_of(kind: FaultKind) -> type[Entry]:
    """Return the class of the entries of ``kind``."""
    keys: dict[str, Any] = {}
    own = {key.field: key for key in kind.spec.keys}
    for field in plan_fields(kind):
        if field in _COMMON:
            keys[field] = _COMMON[field]
            continue
        key = own[field]
        required = key.default is None or field in kind.spec.required
        keys[key.name] = (_TYPES[key.quantity], ... if required else key.default)
    return entry_class(kind.value, keys)


#: Classes of the entries, by kind.
ENTRIES = {kind: _entry_of(kind) for kind in PLANNED_KINDS}

_Kinds: Any = entry_class("Kinds", {kind.value: (ENTRIES[kind], None) for kind in ENTRIES})


class Faults(_Kinds):  # type: ignore[misc]  # a class that is made at run time
    heal: DurationOrZero = 120.0
