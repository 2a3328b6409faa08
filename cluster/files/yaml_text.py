"""YAML for people: short entries on one line, whose text cannot be taken for anything else."""

from __future__ import annotations

import re
from collections.abc import Iterable
from decimal import Decimal

#: Text that YAML reads as itself. Other text, such as ``on`` or ``2026-03-02``, needs quotes.
_PLAIN = re.compile(r"[A-Za-z][A-Za-z0-9_.-]*", re.ASCII)
_VALUES = frozenset(("y", "n", "yes", "no", "on", "off", "true", "false", "null", "none"))
_QUANTITY = re.compile(r"[0-9]+(\.[0-9]+)?(%|[KMGTP]i?B|[KMG]bit/s|[MG]Hz|m?s|[mhd])")
_UNITS = (("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10))


def escaped(text: str) -> str:
    """Return ``text`` on one line, without characters that hide or reorder others."""
    return "".join(
        letter if letter.isprintable() else letter.encode("unicode_escape").decode()
        for letter in text
    )


def scalar(value: object) -> str:
    """Return a text, number or truth value as YAML reads it."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        return f"{value:.2f}".rstrip("0").rstrip(".")
    if isinstance(value, int):
        return str(value)
    text = str(value)
    if _PLAIN.fullmatch(text) and text.casefold() not in _VALUES:
        return text
    return '"' + escaped(text.replace("\\", "\\\\").replace('"', '\\"')) + '"'


def size(size_bytes: int) -> str:
    """Return an exact size in the largest unit of which it is a multiple."""
    fitting = (f"{size_bytes // each}{unit}" for unit, each in _UNITS if size_bytes % each == 0)
    return next(fitting, str(size_bytes))


def mapping(pairs: Iterable[tuple[str, str]]) -> str:
    """Return a mapping on one line. Values are YAML already; those that are empty are left out."""
    return "{" + ", ".join(f"{key}: {value}" for key, value in pairs if value) + "}"


def listing(values: Iterable[str]) -> str:
    """Return a list on one line, whose values are YAML already."""
    return "[" + ", ".join(values) + "]"


def flow(value: object) -> str:
    """Return a tree on one line. Unlike ``scalar``, it keeps all digits of numbers."""
    if isinstance(value, dict):
        return mapping((flow(key), flow(each)) for key, each in value.items())
    if isinstance(value, list | tuple):
        return listing(map(flow, value))
    if isinstance(value, float):
        return str(int(value)) if value.is_integer() else format(Decimal(repr(value)), "f")
    if isinstance(value, str) and _QUANTITY.fullmatch(value):
        return value
    return "null" if value is None else scalar(value)


def comment(remarks: Iterable[str]) -> str:
    """Return remarks as the end of a line."""
    text = "; ".join(remarks)
    return f"  # {escaped(text)}" if text else ""
