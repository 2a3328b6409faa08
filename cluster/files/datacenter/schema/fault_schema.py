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
from cluster.files.datacenter.schema.written import DurationText
from fusion.base.names import capitalised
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
            raise InvalidInput(f"{value} is listed twice; remove one")
    return values


class ConstantTime(Entry):
    kind: Literal["constant"]
    """A fixed duration. A plain duration such as `30s` means the same."""
    value: Duration
    """The duration."""


class UniformTime(Entry):
    kind: Literal["uniform"]
    """A duration distributed uniformly between two limits."""
    low: DurationOrZero
    """Shortest duration."""
    high: Duration
    """Longest duration."""


class ExponentialTime(Entry):
    kind: Literal["exponential"]
    """An exponential distribution, which means a constant failure rate."""
    mean: Duration
    """Mean duration."""


class WeibullTime(Entry):
    kind: Literal["weibull"]
    """A Weibull distribution: `P(T > t) = exp(-(t / scale)^shape)`."""
    shape: Annotated[Number, Limits(above=0, most=100)]
    """Above 1, the failure rate rises over time. Below 1, it falls."""
    scale: Duration
    """Scale parameter: 63 % of the durations are shorter than this."""


class LogNormalTime(Entry):
    kind: Literal["lognormal"]
    """A log-normal distribution, in which a few durations are very long. Commonly used for repair
    times."""
    median: Duration
    """Median duration: half of the values are shorter than this."""
    sigma: Annotated[Number, Limits(0, 10)]
    """Standard deviation of the logarithm of the duration."""


Time = Annotated[
    Annotated[
        ConstantTime | UniformTime | ExponentialTime | WeibullTime | LogNormalTime,
        ChosenBy("kind"),
    ],
    Before(_constant, DurationText),
]
Links = Annotated[list[Link], Before(listed), Limits(1), After(_distinct)]
Planes = Annotated[list[Plane], Before(listed), Limits(1), After(_distinct)]

#: Types, defaults and descriptions of the keys that do not depend on the kind.
COMMON: dict[str, tuple[Any, Any, str]] = {
    "after": (Time, ..., "Time until the next fault starts: a duration or a distribution."),
    "lasts": (Time, ..., "How long a fault lasts: a duration or a distribution."),
    "between": (
        Links,
        [each.value for each in Between],
        "For link faults: the two ends, or a list to pick from at random each time. The gateway "
        "exists only if there are clients, `vrm-vrm` and `vrm-arbiter` only with a standby VRM, "
        "and `array-array` and `array-arbiter` only with a standby array node. Default: all.",
    ),
    "planes": (
        Planes,
        list(parameters.PLANES),
        "For link faults: the traffic types affected. Default: all.",
    ),
    "one_way_share": (
        Proportion,
        0.0,
        "For link faults: share of faults that affect only one direction.",
    ),
    "rack_share": (
        Proportion,
        0.0,
        "For `host_crash` and link faults: share of faults that affect a whole rack. A link fault "
        "is then between the rack and the other end, or all hosts outside the rack.",
    ),
}
_OPTIONAL_LASTS = (Time, None, COMMON["lasts"][2])
#: Descriptions of the keys that only some kinds have, also in experiments.
PARAMETERS = {
    "latency": "Extra delay for each message.",
    "jitter": "Mean random delay added to the latency.",
    "loss": "Share of packets that are lost and have to be retransmitted.",
    "duplication": "Share of calls that arrive twice.",
    "bandwidth": "Bandwidth of each link, in each direction.",
    "down": "How long the link is down in each cycle.",
    "up": "How long the link is up in each cycle.",
    "percent": "Size of the effect, as a percentage.",
    "vlan": "The wrong VLAN that the ports are put in.",
    "delay": "Time until the ports start working, after their link is up.",
    "rate": "Extra rate at which the guest writes or sends data.",
    "offset": "How far off the clock is.",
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


def effect_of(kind: FaultKind) -> str:
    """Return the effect of ``kind`` as a sentence."""
    return f"{capitalised(kind.spec.effect).rstrip('.')}."


def _entry_of(kind: FaultKind) -> type[Entry]:
    """Return the class of the entries of ``kind``."""
    keys: dict[str, Any] = {}
    own = {key.field: key for key in kind.spec.keys}
    for field in plan_fields(kind):
        if field == "lasts" and kind.spec.can_be_timed:
            keys[field] = _OPTIONAL_LASTS
            continue
        if field in COMMON:
            keys[field] = COMMON[field]
            continue
        key = own[field]
        required = key.default is None or field in kind.spec.required
        default = ... if required else key.default
        keys[key.name] = (_TYPES[key.quantity], default, PARAMETERS[key.name])
    return entry_class(kind.value, keys)


#: Classes of the entries, by kind.
ENTRIES = {kind: _entry_of(kind) for kind in PLANNED_KINDS}

_Kinds: Any = entry_class(
    "Kinds", {kind.value: (ENTRIES[kind], None, effect_of(kind)) for kind in ENTRIES}
)


class Faults(_Kinds):  # type: ignore[misc]  # a class that is made at run time
    heal: DurationOrZero = 120.0
    """Fault-free time at the end of a run, for the datacenter to recover and hosts to boot. Faults
    that are still active are healed when it starts."""
