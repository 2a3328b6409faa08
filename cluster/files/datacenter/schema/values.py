"""Types of single values and mappings in a datacenter file."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import After, Before, Limits, Matching, Parsed
from cluster.files.datacenter.schema.written import (
    ByteRateText,
    DurationText,
    FrequencyText,
    NumberText,
    PercentText,
    RateText,
    ShareText,
    SizeText,
    WholeText,
)
from fusion.base import plausible
from fusion.base.valid_names import (
    MAX_NAME_LENGTH,
    NAME,
    composed,
    is_name,
    is_name_in_any_script,
    name_remedy,
    remedy_in_any_script,
    similar_name,
    similar_name_in_any_script,
    size_of_name,
    usable,
)
from fusion.errors import InvalidInput
from fusion.spec import LEAST_STEP_S
from fusion.units import (
    decimal_comma,
    parse_duration,
    parse_rate,
    parse_share,
    parse_size,
)

MAX_COUNT = 100_000

_WHOLE = re.compile(r"[-+]?[0-9]{1,30}", re.ASCII)
_FRACTION = re.compile(r"[-+]?(?:[0-9]{1,30}\.[0-9]{0,30}|\.[0-9]{1,30})", re.ASCII)
_NUMBER = r"\{(?::0?[0-9]{0,2}d?)?\}"
#: Editors lack the classes of Unicode, so these expressions accept all that is beyond ASCII.
_FIRST = r"(?:[A-Za-z0-9]|[^\x00-\x7f])"
_PART = r"(?:[A-Za-z0-9_.-]|[^\x00-\x7f])*"
_PATTERN = re.compile(f"{_PART}{_NUMBER}{_PART}")
_ASCII_PATTERN = f"[A-Za-z0-9_.-]*{_NUMBER}[A-Za-z0-9_.-]*"
_RANGE = re.compile(rf"({_PART})[\[{{(]([0-9]{{1,9}})(?:-|:|\.\.)([0-9]{{1,9}})[\]}})]({_PART})")


def quantity(
    parse: Callable[[object], float], *, positive: bool = False
) -> Callable[[object], float]:
    def validate(value: object) -> float:
        amount = parse(value)
        if positive and amount <= 0:
            raise InvalidInput(f"{value!r} is too small; it must be above 0")
        return amount

    return validate


def _name(value: str) -> str:
    if len(value) > MAX_NAME_LENGTH:
        raise InvalidInput(
            f"a {len(value)}-character name is too long; use at most {MAX_NAME_LENGTH}, such as "
            f"{similar_name(value)}"
        )
    if not is_name(value):
        raise _no_name(value, name_remedy(value))
    return value


def _name_in_any_script(value: str) -> str:
    name = composed(value)
    size_bytes = size_of_name(name)
    if size_bytes > MAX_NAME_LENGTH:
        raise InvalidInput(
            f"a name of {size_bytes} {unit_of_size(name)} is too long; use at most "
            f"{MAX_NAME_LENGTH}, such as {similar_name_in_any_script(name)}"
        )
    if not is_name_in_any_script(name):
        raise _no_name(name, remedy_in_any_script(name))
    return name


def unit_of_size(name: str) -> str:
    """Return the unit in which a message counts the length of ``name``."""
    return "characters" if name.isascii() else "bytes in UTF-8"


def _no_name(value: str, remedy: str) -> InvalidInput:
    if "{" in value and _PATTERN.fullmatch(value):
        return InvalidInput(
            f"{value!r} is not a valid name, and this key doesn't accept patterns; add a separate "
            "entry for each name"
        )
    hint = "; {:02d} is the sequence number" if any(sign in value for sign in "%*#$[") else ""
    return InvalidInput(f"{value!r} is not a valid name; {remedy}{hint}")


def _group_of(before: str, first: str, last: str, after: str) -> str:
    """Return the keys for a range of names such as ``esx[01-04]``."""
    number = f"{{:0{len(first)}d}}" if first.startswith("0") and len(first) > 1 else "{}"
    start = "" if int(first) == 1 else f", first: {int(first)}"
    return f'name: "{before}{number}{after}", count: {max(1, int(last) - int(first) + 1)}{start}'


def _pattern(value: str, checked: Callable[[str], str] = _name) -> str:
    if found := _RANGE.fullmatch(value):
        raise InvalidInput(f"{value!r} is not a valid name; use {_group_of(*found.groups())}")
    if "{" not in value and "}" not in value:
        return checked(value)
    if not _PATTERN.fullmatch(value):
        before, *rest = re.split(r"(\{[^{}]*\})", value)
        if len(rest) == 2 and _PATTERN.fullmatch(rest[0]):  # only the text around it is wrong
            valid = "-".join(filter(None, (similar_name(before), rest[0], usable(rest[1]))))
            raise InvalidInput(f'{value!r} is not a valid name pattern; for example, "{valid}"')
        raise InvalidInput(
            f"{value!r} is not a valid name pattern; use exactly one {{}} or {{:02d}} for the "
            "number, such as web-{:02d}"
        )
    checked(value.format(1))
    return value


def _pattern_in_any_script(value: str) -> str:
    return _pattern(composed(value), _name_in_any_script)


def number(value: object) -> object:
    """Return the number in a quoted ``value``, and any other value unchanged.

    Raises ``InvalidInput`` for a decimal comma.
    """
    text = value.strip() if isinstance(value, str) else ""
    if _WHOLE.fullmatch(text):
        return int(text)
    if _FRACTION.fullmatch(text):
        return float(text)
    if comma := decimal_comma(text):
        raise InvalidInput(comma)
    return value


def percent(value: object) -> object:
    """Return the number in ``40%``; other values are treated as by ``number``."""
    return number(value.strip().removesuffix("%") if isinstance(value, str) else value)


def _step(duration_s: float) -> float:
    if duration_s < LEAST_STEP_S:
        raise InvalidInput(f"{duration_s:g} s is too short for a load step; it must be 1ms or more")
    return duration_s


def given(value: object) -> object:
    """Refuse a key without a value, if leaving out the key has a meaning of its own."""
    if value is None:
        raise InvalidInput("empty")
    return value


def lower(value: object) -> object:
    """Return text in lower case, and other values unchanged."""
    return value.strip().lower() if isinstance(value, str) else value


def _never(value: object) -> object:
    return None if lower(value) == "never" else value


def listed(value: object) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _plausible(kind: plausible.Plausible, written: Any) -> Parsed:
    """Return the mark of a quantity above 0. Editors mark a plain number that lacks its unit."""
    limits = Limits(kind.least, kind.most)
    return Parsed(quantity(kind.parsed, positive=True), Annotated[written, limits])


_NAME_HINT = "Use letters, digits, - _ . and start with a letter or digit."
_PATTERN_HINT = 'Use a name, or a pattern such as "web-{:02d}" together with count.'

Name = Annotated[str, After(_name), Matching(NAME.pattern, _NAME_HINT)]
NamePattern = Annotated[
    str, After(_pattern), Matching(f"{NAME.pattern}|{_ASCII_PATTERN}", _PATTERN_HINT)
]
#: Name of a service or of a VM.
NameInAnyScript = Annotated[str, After(_name_in_any_script), Matching(_FIRST + _PART, _NAME_HINT)]
VmNamePattern = Annotated[
    str,
    After(_pattern_in_any_script),
    Matching(f"{_FIRST}{_PART}|{_PATTERN.pattern}", _PATTERN_HINT),
]
#: Text with names or patterns of services or VMs, in the form in which these are compared.
Reference = Annotated[str, After(composed)]
#: Names or patterns of the old clusters or datastores that a new one takes over.
Takes = Annotated[list[Annotated[str, Limits(1)]], Before(listed)]
Whole = Annotated[int, Before(number, WholeText)]
Number = Annotated[float, Before(number, NumberText)]
Count = Annotated[Whole, Limits(1, MAX_COUNT)]
Percent = Annotated[float, Before(percent, PercentText), Limits(0, 100)]
PercentAboveZero = Annotated[float, Before(percent, PercentText), Limits(above=0, most=100)]
Size = Annotated[int, Parsed(quantity(parse_size, positive=True), SizeText)]
GuestMemory = Annotated[int, _plausible(plausible.GUEST_MEMORY, SizeText)]
HostMemory = Annotated[int, _plausible(plausible.HOST_MEMORY, SizeText)]
MemoryOrZero = Annotated[int, Parsed(quantity(plausible.GUEST_MEMORY.parsed), SizeText)]
VolumeSize = Annotated[int, _plausible(plausible.VOLUME, SizeText)]
Capacity = Annotated[int, _plausible(plausible.DATASTORE, SizeText)]
UsedSpace = Annotated[int, Parsed(quantity(plausible.DATA.parsed), SizeText)]
Duration = Annotated[float, Parsed(quantity(parse_duration, positive=True), DurationText)]
DurationOrZero = Annotated[float, Parsed(quantity(parse_duration), DurationText)]
#: None stands for the word ``never``, which switches the limit of a platform off.
TimeLimit = Annotated[DurationOrZero | None, Before(_never, Literal["never"])]
DurationOrNever = Annotated[Duration | None, Before(_never, Literal["never"])]
StepDuration = Annotated[Duration, After(_step)]
CoreSpeed = Annotated[float, _plausible(plausible.CORE, FrequencyText)]
CpuLimit = Annotated[float, _plausible(plausible.CPU_LIMIT, FrequencyText)]
CpuReservation = Annotated[float, Parsed(quantity(plausible.CPU_LIMIT.parsed), FrequencyText)]
Rate = Annotated[float, Parsed(quantity(parse_rate, positive=True), RateText)]
LinkRate = Annotated[float, _plausible(plausible.LINK, RateText)]
Proportion = Annotated[float, Parsed(quantity(parse_share), ShareText)]
ByteRate = Annotated[float, _plausible(plausible.WRITES, ByteRateText)]
MoveRate = Annotated[float, _plausible(plausible.MOVE, ByteRateText)]
RebuildRate = Annotated[float, _plausible(plausible.REBUILD, ByteRateText)]


def switch(noun: str, example: str) -> Before:
    """Return the mark of settings that ``true`` switches on with their defaults.

    ``noun`` and ``example`` are for the message that refuses other values.
    """

    def mapping(value: object) -> object:
        if value is False or value is None:
            return None
        if value is True:
            return {}
        if not isinstance(value, dict):
            raise InvalidInput(
                f"{shown(value)} is not a valid {noun}; use true, false or {example}"
            )
        return value

    return Before(mapping, bool)
