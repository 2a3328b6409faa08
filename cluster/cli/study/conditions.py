"""Limits, tolerated losses and growth of questions, as people write them."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

from fusion.errors import InvalidInput
from fusion.studies.capacity.limits import UNLIMITED, Limits
from fusion.units import decimal_comma

#: Names of limits, and others that people use for them.
_NAMES = {
    "memory": ("memory", "mem", "ram"),
    "processors": ("processors", "processor", "cpu", "cpus"),
    "storage": ("storage", "disk", "disks", "datastores", "datastore"),
    "vcpus-per-core": ("vcpus-per-core", "vcpu-per-core", "vcpu:core", "vcpus:core"),
}

_NUMBER = re.compile(r"([0-9]+(?:\.[0-9]*)?|\.[0-9]+)\s*(%?|:\s*1)")

_MONTHS = {"month": 1, "quarter": 3, "year": 12}
_GROWTH = re.compile(
    rf"\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)\s*%\s*(?:/|per|an?|every|each)\s*({'|'.join(_MONTHS)})"
)

#: Largest growth that is taken for one.
_MOST_GROWTH = 10.0

#: Largest number of vCPUs per core that is a limit at all.
_MOST_PER_CORE = 1_000


def parse_limits(written: Sequence[str]) -> Limits:
    """Return the limits of ``--limit``. Raises ``InvalidInput``."""
    found: dict[str, float] = {}
    for each in written:
        name, _, value = each.partition("=")
        key = re.sub(r"[\s_-]+", "-", name.strip().lower())
        kind = next((kind for kind, names in _NAMES.items() if key in names), None)
        if kind is None:
            raise InvalidInput(
                f"--limit: unknown limit {name.strip()!r}; choose from {', '.join(_NAMES)}, for "
                "example memory=80%"
            )
        if kind in found:
            raise InvalidInput(f"--limit: {kind} is specified twice")
        of_cores = kind == "vcpus-per-core"
        found[kind] = _per_core(value) if of_cores else _share(kind, value)
    return Limits(**{kind.replace("-", "_"): value for kind, value in found.items()})


def check_tolerated(hosts: int | None, most: int = 1) -> None:
    """Raise ``InvalidInput`` unless questions can be answered for so many lost hosts."""
    if hosts is not None and not 0 <= hosts <= most:
        raise InvalidInput(
            f"--tolerated-hosts: must be between 0 and {most} here, not {hosts}; to check two "
            "host failures, use --lose host:any+host:any"
        )


def conditions_document(limits: Limits, tolerated: int | None) -> dict[str, Any]:
    """Return the limits and the tolerated loss that were asked for, for JSON documents."""
    made: dict[str, Any] = {}
    if limits != UNLIMITED:
        made["limits"] = {
            name: limit
            for name, limit in asdict(limits).items()
            if limit != getattr(UNLIMITED, name)
        }
    if tolerated is not None:
        made["tolerated_hosts"] = tolerated
    return made


def parse_growth(written: str) -> float:
    """Return the growth in a month from ``3%/month`` or ``30 % per year``, as a share of 1.

    Growth in a longer time is compound. Raises ``InvalidInput``.
    """
    found = _GROWTH.fullmatch(written.strip().lower())
    if found is None:
        why = decimal_comma(written.partition("%")[0]) or f"{written!r} is not a growth rate"
        raise InvalidInput(f"--grow: {why}; for example, 3%/month or 30%/year")
    share, months = float(found[1]) / 100, _MONTHS[found[2]]
    if not 0 < share <= _MOST_GROWTH:
        raise InvalidInput(
            f"--grow: {written!r} is not between 0 and {100 * _MOST_GROWTH:.0f} %; for example, "
            "3%/month"
        )
    return float((1 + share) ** (1 / months) - 1)


def _share(kind: str, value: str) -> float:
    """Return the share in ``80%``, ``80`` or ``0.8``."""
    number, unit = _number(kind, value, f"{kind}=80%")
    share = number / 100 if unit == "%" or number > 1 else number
    if unit.startswith(":") or not 0 < share <= 1:
        raise InvalidInput(
            f"--limit: {kind}={value.strip()} is not a valid percentage of capacity; for example, "
            f"{kind}=80%"
        )
    return share


def _per_core(value: str) -> float:
    """Return the number in ``4`` or ``4:1``."""
    example = "vcpus-per-core=4"
    number, unit = _number("vcpus-per-core", value, example)
    if unit == "%" or not 0 < number <= _MOST_PER_CORE:
        raise InvalidInput(
            f"--limit: vcpus-per-core={value.strip()} is not a valid number of vCPUs; for "
            f"example, {example}"
        )
    return number


def _number(kind: str, value: str, example: str) -> tuple[float, str]:
    found = _NUMBER.fullmatch(value.strip())
    if found is None:
        why = decimal_comma(value) or f"{value.strip()!r} is not a number; for example, {example}"
        raise InvalidInput(f"--limit {kind}: {why}")
    return float(found[1]), found[2]
