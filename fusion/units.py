"""Parsers and formatters for sizes, durations, frequencies and link rates.

The parsers take a plain number or text, and raise ``InvalidInput`` with a sentence that suggests a
correction. The formatters return short text for terminals.
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from decimal import Decimal

from fusion.errors import InvalidInput

KIB, MIB, GIB, TIB = 1 << 10, 1 << 20, 1 << 30, 1 << 40

_PREFIXES = {
    "k": "kilo",
    "m": "mega",
    "g": "giga",
    "t": "tera",
    "p": "peta",
}

# Units in lower case; input may have any case.
SIZES: Mapping[str, int] = {
    **dict.fromkeys(("b", "byte", "bytes"), 1),
    **{
        unit: 1000**power
        for power, (prefix, word) in enumerate(_PREFIXES.items(), start=1)
        for unit in (f"{prefix}b", f"{word}byte", f"{word}bytes")
    },
    **{
        unit: 1024**power
        for power, prefix in enumerate(_PREFIXES, start=1)
        for unit in (f"{prefix}ib", f"{prefix}i")
    },
}
DURATIONS: Mapping[str, Decimal] = {
    unit: Decimal(factor)
    for factor, units in (
        ("0.000001", "us µs μs microsecond microseconds"),
        ("0.001", "ms msec msecs millisecond milliseconds"),
        ("1", "s sec secs second seconds"),
        ("60", "m min mins minute minutes"),
        ("3600", "h hr hrs hour hours"),
        ("86400", "d day days"),
        ("604800", "w week weeks"),
    )
    for unit in units.split()
}
BYTE_RATES: Mapping[str, int] = {
    unit: factor for size, factor in SIZES.items() for unit in (size, f"{size}/s", f"{size}/sec")
}
FREQUENCIES: Mapping[str, Decimal] = {
    "hz": Decimal("0.000001"),
    "khz": Decimal("0.001"),
    "mhz": Decimal(1),
    "ghz": Decimal(1000),
}
RATES: Mapping[str, int] = {
    f"{prefix}{unit}": 1000**power
    for power, prefix in enumerate(("", "k", "m", "g", "t"))
    for unit in ("bit/s", "bits/s", "bit", "bps", "b/s")
}

#: Largest size that messages can carry.
MAX_SIZE_BYTES = (1 << 63) - 1

_SHARE = re.compile(r"\s*([0-9]+(?:\.[0-9]*)?|\.[0-9]+)\s*(%?)\s*")
_PART = re.compile(r"\s*(?:and\s|,\s)?\s*([0-9]+(?:\.[0-9]*)?|\.[0-9]+)\s*([A-Za-zµμ/%]*)")
_CLOCK = re.compile(r"([0-9]+)((?::[0-5]?[0-9]){1,2}(?:\.[0-9]*)?)")
_DECIMAL_COMMA = re.compile(r"([-+]?[0-9]+),([0-9]+)(\s*[A-Za-zµμ/%]*)")
#: The letter b stands for a byte or a bit, depending on its case. These patterns find units whose
#: meaning would change in lower case.
_IN_BITS = re.compile(r"[KMGTP]b/s|[A-Za-z](?:bits?(?:/s)?|bps)")
_IN_BYTES = re.compile(r"[kKMGTP](?:i?B(?:/[sS]|ps))")


def parse_size(value: object) -> int:
    """Return bytes from ``128GiB``, ``870MB`` or a plain number of bytes.

    MB is 10^6 and MiB 2^20, in any letter case; a fraction of a byte is rounded. Raises
    ``InvalidInput``.
    """
    size = round(_quantity(value, SIZES, default="B", kind="not a size", example="128GiB"))
    if size > MAX_SIZE_BYTES:
        raise InvalidInput(f"{_shown(value)} is too large; the maximum size is 8191PiB")
    return size


def parse_duration(value: object) -> float:
    """Return seconds from ``300s``, ``5 minutes``, ``1h30m`` or a plain number of seconds.

    ``1:30:00`` is in hours, minutes and seconds, ``10:00`` in minutes and seconds, as YAML reads
    unquoted values. Raises ``InvalidInput``.
    """
    return float(
        _quantity(value, DURATIONS, default="s", kind="not a duration", example="300s or 5m")
    )


def parse_offset(value: object) -> float:
    """Return seconds from a duration that may have a sign, such as ``-30s``.

    Raises ``InvalidInput``.
    """
    if isinstance(value, int | float) and not isinstance(value, bool) and value < 0:
        return -parse_duration(-value)
    text = value.strip() if isinstance(value, str) else ""
    if text[:1] in ("-", "−", "+"):
        return parse_duration(text[1:]) * (1.0 if text[0] == "+" else -1.0)
    return parse_duration(value)


def parse_frequency(value: object) -> float:
    """Return MHz from ``2600MHz``, ``2.6GHz`` or a plain number of MHz. Raises ``InvalidInput``."""
    example = "2600MHz or 2.6GHz"
    return float(
        _quantity(value, FREQUENCIES, default="MHz", kind="not a frequency", example=example)
    )


def parse_rate(value: object) -> float:
    """Return bits per second from ``10Gbit/s``, ``100Mbps`` or a plain number of bits per second.

    Raises ``InvalidInput``.
    """
    return float(
        _quantity(value, RATES, default="bit/s", kind="not a link rate", example="10Gbit/s")
    )


def parse_byte_rate(value: object) -> float:
    """Return bytes per second from ``30MiB/s``, or from a plain number.

    Raises ``InvalidInput``.
    """
    kind = "not a number of bytes per second"
    return float(_quantity(value, BYTE_RATES, default="B", kind=kind, example="30MiB/s"))


def parse_percent(value: object) -> float:
    """Return per cent from ``40%``, ``40`` or ``12.5``. Raises ``InvalidInput``."""
    return float(_quantity(value, {"%": 1}, default="%", kind="not a percentage", example="40%"))


def parse_share(value: object) -> float:
    """Return a share of 1 from ``12.5%``, or from a plain number between 0 and 1.

    Raises ``InvalidInput``.
    """
    number = value
    written = _SHARE.fullmatch(value) if isinstance(value, str) else None
    if written is not None:
        number = float(written[1]) / (100 if written[2] else 1)
    elif comma := decimal_comma(value):
        raise InvalidInput(comma)
    if isinstance(number, bool) or not isinstance(number, int | float) or not 0 <= number <= 1:
        raise InvalidInput(
            f"{_shown(value)} is not a valid fraction; use 0% to 100%, or a number from 0 to 1"
        )
    return float(number)


def decimal_comma(value: object, cause: str = "") -> str:
    """Return a sentence on the comma in a number such as ``12,5``, empty if there is no comma.

    ``cause`` is the problem with the comma at that place.
    """
    meant = with_point(value)
    if not meant:
        return ""
    or_else = f", or {meant[1]} if you meant a decimal comma" if len(meant) > 1 else ""
    return f"{_shown(value)} contains a comma{cause}; use {meant[0]}{or_else}"


def with_point(value: object) -> tuple[str, ...]:
    """Return the possible meanings of a number with a comma, the likeliest first; empty without a
    comma.

    A comma before three digits may separate thousands.
    """
    found = _DECIMAL_COMMA.fullmatch(value.strip()) if isinstance(value, str) else None
    if found is None or len(found[0]) > 40:
        return ()
    whole, rest, unit = found.groups()
    wanted = f"{whole}.{rest}{unit}"
    return (f"{whole}{rest}{unit}", wanted) if len(rest) == 3 else (wanted,)


def _quantity(
    value: object, units: Mapping[str, int | Decimal], *, default: str, kind: str, example: str
) -> Decimal:
    """Return ``value`` in the base unit. Text is one number with a unit; a duration may have
    several.
    """
    amount = _number(value)
    if amount is None and isinstance(value, str):
        amount = _amount(value.strip(), units, default.lower())
    # Larger values are certainly mistakes, and would overflow floats later.
    if amount is None or amount > Decimal("1e30"):
        why = _why(value, units) or f"; use a value such as {example}"
        raise InvalidInput(decimal_comma(value) or f"{_shown(value)} is {kind}{why}")
    return amount


def _why(value: object, units: Mapping[str, int | Decimal]) -> str:
    """Return the reason why a common unit is not accepted here, and the correction."""
    part = _PART.fullmatch(value.strip()) if isinstance(value, str) else None
    if part is None or len(part[0]) > 40:
        return ""
    number, unit = part.groups()
    letter, _, a_second = unit.partition("/")
    if units in (SIZES, BYTE_RATES) and letter.lower() in _PREFIXES:
        power, a_second = 1 + list(_PREFIXES).index(letter.lower()), "/s" if a_second else ""
        letter = letter.upper()
        decimal, binary = f"{letter}B{a_second}", f"{letter}iB{a_second}"
        return (
            f": {unit} could mean {decimal} (10^{3 * power} bytes) or {binary} (2^{10 * power}); "
            f"use {number}{binary} or {number}{decimal}"
        )
    if units is BYTE_RATES and _IN_BITS.fullmatch(unit):
        in_bytes = f"{(Decimal(number) / 8).normalize():f}"
        return f": {unit} is in bits; use {in_bytes}{unit[0].upper()}B/s"
    if units is RATES and _IN_BYTES.fullmatch(unit):
        in_bits = f"{(Decimal(number) * 8).normalize():f}"
        return f": {unit} is in bytes, but link rates are in bits; use {in_bits}{unit[0]}bit/s"
    return ""


def _number(value: object) -> Decimal | None:
    if isinstance(value, bool):
        return None
    if isinstance(value, int) and 0 <= value <= 10**30:
        return Decimal(value)
    if isinstance(value, float) and math.isfinite(value) and value >= 0:
        return Decimal(repr(value))
    return None


def _amount(text: str, units: Mapping[str, int | Decimal], default: str) -> Decimal | None:
    if len(text) > 60:
        return None
    if units is DURATIONS:
        return _seconds(text)
    part = _PART.fullmatch(text)
    if part is None or _misread(part[2], units):
        return None
    factor = units.get(part[2].lower() or default)
    return None if factor is None else Decimal(part[1]) * factor


def _seconds(text: str) -> Decimal | None:
    """Return the sum of the parts of a duration such as ``1h30m``, whose units must decrease."""
    if _CLOCK.fullmatch(text):
        return _on_a_clock(text)
    total, position, last = Decimal(0), 0, Decimal("inf")
    while position < len(text) or not position:
        part = _PART.match(text, position)
        if part is None:
            return None
        number, factor = Decimal(part[1]), DURATIONS.get(part[2].lower())
        if not part[2] and part.end() == len(text):
            if not position:
                return number
            if last in (60, 3600) and number < 60:  # 1h30
                factor = last / 60
        if factor is None or factor >= last:
            return None
        total, position, last = total + number * factor, part.end(), factor
    return total


def _misread(unit: str, units: Mapping[str, int | Decimal]) -> bool:
    """Return whether ``unit`` would change its meaning in lower case."""
    in_bytes, in_bits = _IN_BYTES.fullmatch(unit), _IN_BITS.fullmatch(unit)
    return bool((units is RATES and in_bytes) or (units is BYTE_RATES and in_bits))


def _on_a_clock(text: str) -> Decimal:
    total = Decimal(0)
    for part in text.split(":"):
        total = total * 60 + Decimal(part)
    return total


def _shown(value: object) -> str:
    # Python refuses to format integers of thousands of digits.
    if isinstance(value, int) and abs(value) > 10**60:
        return "this number"
    if isinstance(value, Mapping | list):  # aliases can make it larger than memory when formatted
        return "a mapping" if isinstance(value, Mapping) else "a list"
    text = repr(value[:80]) if isinstance(value, str) else repr(value)
    return text if len(text) <= 60 else text[:57] + "..."


def format_size(size_bytes: float) -> str:
    """Return ``size_bytes`` in the largest binary unit that keeps it at least 1: ``1.5 GiB``."""
    amount, unit = _scaled(size_bytes, ("B", "KiB", "MiB", "GiB", "TiB", "PiB"), 1024.0)
    return f"{amount} {unit}"


def distinct_sizes(one: float, other: float) -> tuple[str, str]:
    """Return two sizes, with as many digits as it takes to tell them apart: ``15.996 GiB``."""
    texts = format_size(one), format_size(other)
    if texts[0] != texts[1] or one == other:
        return texts
    unit = texts[0].split()[1]
    factor = 1024 ** ("B", "KiB", "MiB", "GiB", "TiB", "PiB").index(unit)
    for digits in range(2, 16):
        exact = [f"{size / factor:.{digits}f}".rstrip("0").rstrip(".") for size in (one, other)]
        if exact[0] != exact[1]:
            return f"{exact[0]} {unit}", f"{exact[1]} {unit}"
    return texts


def format_mhz(mhz: float) -> str:
    """Return a processor speed: ``500 MHz``, ``2.6 GHz``."""
    amount, unit = _scaled(mhz, ("MHz", "GHz", "THz"), 1000.0)
    return f"{amount} {unit}"


def format_rate(bps: float) -> str:
    """Return a link rate: ``10 Gbit/s``."""
    amount, unit = _scaled(bps, ("bit/s", "kbit/s", "Mbit/s", "Gbit/s", "Tbit/s"), 1000.0)
    return f"{amount} {unit}"


def format_duration(duration_s: float) -> str:
    """Return a duration in its two largest units: ``250ms``, ``12.5s``, ``1h30m``, ``2d``."""
    if duration_s < 0:
        return "-" + format_duration(-duration_s)
    if 0 < duration_s < 0.9995:
        return f"{duration_s * 1000:.0f}ms"
    if duration_s < 59.95:
        return f"{_trimmed(duration_s)}s"
    seconds = round(duration_s)
    for unit_s, unit, minor_s, minor in (
        (86400, "d", 3600, "h"),
        (3600, "h", 60, "m"),
        (60, "m", 1, "s"),
    ):
        if seconds >= unit_s:
            rest = seconds % unit_s // minor_s
            return f"{seconds // unit_s}{unit}" + (f"{rest}{minor}" if rest else "")
    return f"{seconds}s"


def _scaled(amount: float, names: tuple[str, ...], step: float) -> tuple[str, str]:
    index = 0
    while round(abs(amount), 1) >= step and index < len(names) - 1:
        amount, index = amount / step, index + 1
    return _trimmed(amount), names[index]


def _trimmed(amount: float) -> str:
    """Return ``amount`` with at most one decimal, and without a zero decimal."""
    text = f"{amount:.1f}"
    return text.removesuffix(".0")


def format_percent(share: float, decimals: int = 0) -> str:
    """Return a share from 0 to 1 with a fixed number of decimals: ``25 %``, ``25.0 %``."""
    return f"{100 * share:.{decimals}f} %"


def format_count(number: int, noun: str) -> str:
    """Return ``1 host``, ``3 hosts``."""
    return f"{number:,} {noun if number == 1 else _many(noun)}"


def _many(noun: str) -> str:
    if noun.endswith("ch"):
        return f"{noun}es"
    return f"{noun[:-1]}ies" if re.search("[^aeou]y$", noun) else f"{noun}s"
