"""Schema of balancing, power management, rules for VMs, and the calendar."""

from __future__ import annotations

from contextlib import suppress
from datetime import date, datetime, time
from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.present import present_date
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.values import Duration, Reference, Whole, listed, number
from cluster.files.datacenter.schema.written import DateText
from fusion.errors import InvalidInput
from fusion.settings.balancing import (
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
            f"{shown(value)} is not a level; use a single level, or levels by hour such as "
            "{usual: 7, 8-18: 1}"
        )
    return checked_level(level)


def _switch(value: object) -> object:
    """Return the mapping that ``true`` or ``false`` stands for."""
    if isinstance(value, str):
        manual = any(word in value.lower() for word in ("manual", "partial"))
        mapping = f"{{automation: {'manual' if manual else 'automatic'}}}"
        raise InvalidInput(f"{shown(value)} is not valid; use true, false or {mapping}")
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
    raise InvalidInput(f"{shown(value)} is not a date; use now, or a date such as 2026-03-02 08:00")


Automation = Annotated[Literal["off", "manual", "automatic"], Before(_automation, bool)]
Levels = Annotated[tuple[int, ...], Parsed(_levels, Whole | list[Whole] | dict[str, Whole])]
Date = Annotated[datetime, Parsed(_date, DateText)]
Patterns = Annotated[list[Annotated[Reference, Limits(1)]], Before(listed), Limits(1)]


class VmException(Entry):
    vms: Patterns
    """VM names, or wildcard patterns such as `db-*`."""
    automation: Automation
    """Automation level for these VMs."""


class Balancing(Entry):
    automation: Automation = "automatic"
    """`automatic` applies recommendations, `manual` leaves them to an operator, and `off` doesn't
    make any."""
    criterion: Literal["cpu", "memory", "both", "configured"] = "cpu"
    """Load to balance: measured `cpu` or `memory` usage, `both`, or the `configured` vCPUs and
    memory."""
    aggressiveness: Levels = _BALANCING.levels
    """Migration threshold: 0 (off), 1 (only enforces rules), 3, 5, 7 or 9. It can vary by the hour
    of the day, as in `{usual: 7, 8-18: 1}`, or be a list of 24 levels. Default: `5`."""
    interval: Duration = _BALANCING.interval_s
    """Time between planning rounds."""
    exceptions: list[VmException] = []
    """VMs that have their own automation level."""
    overload: str = _BALANCING.overload
    """Policy that decides which hosts are overloaded: `threshold`, `iqr`, `mad`,
    `local-regression`, or your own as `path.py:Name`. See `fusion docs policies`."""
    selection: str = _BALANCING.selection
    """Policy that decides which VMs leave an overloaded host: `minimum-migration-time`, `random`,
    `maximum-correlation`, or your own."""
    destination: str = _BALANCING.destination
    """Policy that decides where these VMs go: `balance`, `pack`, or your own."""


class PowerManagement(Entry):
    automation: Automation = "automatic"
    """`automatic` applies recommendations, `manual` leaves them to an operator, and `off` doesn't
    make any."""
    aggressiveness: Levels = _BALANCING.levels
    """Readiness to power hosts off. Takes the same values as `aggressiveness` under `drs`.
    Default: `5`."""
    least_hosts: Annotated[Whole, Limits(1, 100_000)] = PowerSettings().least_hosts
    """Number of hosts that always stay on."""


class Rule(Entry):
    name: Annotated[str, Limits(1, 255)]
    """Rule name."""
    kind: Literal["keep-together", "keep-apart", "vms-to-hosts"]
    """`keep-together` is affinity, `keep-apart` is anti-affinity, and `vms-to-hosts` ties VMs to
    certain hosts."""
    strength: Literal["must", "should", "must-not", "should-not"] = "must"
    """Whether the rule is mandatory or a preference. `must-not` and `should-not` apply only to
    `vms-to-hosts`."""
    vms: Patterns
    """VM names, or wildcard patterns such as `db-*`."""
    hosts: Annotated[list[Annotated[str, Limits(1)]], Before(listed)] = []
    """Host names or patterns. Required for `vms-to-hosts`, and not allowed for other kinds."""
    across: Literal["hosts", "racks"] = "hosts"
    """For `keep-apart`: whether the VMs run on different `hosts` or in different `racks`. With
    strength `should`, VMs that outnumber the racks are spread evenly."""
    enabled: bool = True
    """Whether the rule is enabled."""


BalancingOrSwitch = Annotated[Balancing, Before(_switch, bool)]
PowerManagementOrSwitch = Annotated[PowerManagement, Before(_switch, bool)]
