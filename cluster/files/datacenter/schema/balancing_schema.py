"""Schema of balancing, power management, rules for VMs, and the calendar."""

from __future__ import annotations

from contextlib import suppress
from datetime import date, datetime, time
from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.present import present_date
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.values import Duration, Whole, listed, number
from fusion.errors import InvalidInput
from fusion.policy.balancing.settings import (
    HOURS,
    USUAL_LEVEL,
    BalancingSettings,
    PowerSettings,
    checked_level,
    levels_of,
)

_BALANCING = BalancingSettings()


def _automation(value: object) -> object:
    """Return ``value``; YAML reads an unquoted ``off`` as false."""
    return {False: "off", True: "automatic"}[value] if isinstance(value, bool) else value


def _levels(value: object) -> tuple[int, ...]:
    if isinstance(value, dict):
        entries = {str(hours).strip(): _level(level) for hours, level in value.items()}
        usual = entries.pop("usual", USUAL_LEVEL)
        return levels_of(usual, list(entries.items()))
    if isinstance(value, list) and len(value) == HOURS:
        return tuple(_level(level) for level in value)
    return levels_of(_level(value), ())


def _level(value: object) -> int:
    level = number(value)
    if isinstance(level, bool) or not isinstance(level, int):
        raise InvalidInput(
            f"{shown(value)} is not a level; write one, or levels by hour such as "
            "{usual: 7, 8-18: 1}"
        )
    return checked_level(level)


def _switch(value: object) -> object:
    """Return the mapping that ``true`` or ``false`` stands for."""
    if isinstance(value, str):
        manual = any(word in value.lower() for word in ("manual", "partial"))
        mapping = f"{{automation: {'manual' if manual else 'automatic'}}}"
        raise InvalidInput(f"{shown(value)} is not possible; write true, false or {mapping}")
    return {"automation": value} if isinstance(value, bool) else value


def _date(value: object) -> datetime:
    if isinstance(value, str):
        if value.strip().lower() == "now":
            return present_date()
        with suppress(ValueError):
            value = datetime.fromisoformat(value.strip())
    if isinstance(value, datetime):
        return value.replace(tzinfo=None)
    if isinstance(value, date):
        return datetime.combine(value, time())
    raise InvalidInput(f"{shown(value)} is not a date; write now, or for example 2026-03-02 08:00")


Automation = Annotated[Literal["off", "manual", "automatic"], Before(_automation)]
Levels = Annotated[tuple[int, ...], Parsed(_levels)]
Date = Annotated[datetime, Parsed(_date)]
Patterns = Annotated[list[Annotated[str, Limits(1)]], Before(listed), Limits(1)]


class VmException(Entry):
    vms: Patterns
    automation: Automation


class Balancing(Entry):
    automation: Automation = "automatic"
    criterion: Literal["cpu", "memory", "both", "configured"] = "cpu"
    aggressiveness: Levels = _BALANCING.levels
    interval: Duration = _BALANCING.interval_s
    exceptions: list[VmException] = []
    overload: str = _BALANCING.overload
    selection: str = _BALANCING.selection
    destination: str = _BALANCING.destination


class PowerManagement(Entry):
    automation: Automation = "automatic"
    aggressiveness: Levels = _BALANCING.levels
    least_hosts: Annotated[Whole, Limits(1, 100_000)] = PowerSettings().least_hosts


class Rule(Entry):
    name: Annotated[str, Limits(1, 255)]
    kind: Literal["keep-together", "keep-apart", "vms-to-hosts"]
    strength: Literal["must", "should", "must-not", "should-not"] = "must"
    vms: Patterns
    hosts: Annotated[list[Annotated[str, Limits(1)]], Before(listed)] = []
    across: Literal["hosts", "racks"] = "hosts"
    enabled: bool = True


BalancingOrSwitch = Annotated[Balancing, Before(_switch)]
PowerManagementOrSwitch = Annotated[PowerManagement, Before(_switch)]
