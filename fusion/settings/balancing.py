"""Settings of a cluster for balancing, for power management, and its rules for VMs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from fusion.errors import InvalidInput
from fusion.units import format_duration

#: Levels of FusionCompute, from off (0) and conservative (1) to aggressive (9).
LEVELS = (0, 1, 3, 5, 7, 9)

#: Level of hours for which none is given.
USUAL_LEVEL = 5

HOURS = 24


class Automation(StrEnum):
    """Treatment of recommendations: none are made, an operator applies them, or the VRM does."""

    OFF = "off"
    MANUAL = "manual"
    AUTOMATIC = "automatic"


class Criterion(StrEnum):
    """Load of a host that is balanced: measured, or configured vCPUs and memory."""

    CPU = "cpu"
    MEMORY = "memory"
    BOTH = "both"
    CONFIGURED = "configured"


@dataclass(frozen=True, slots=True)
class VmException:
    """Automation that applies to the VMs of a name, or of a pattern with wildcards.

    With ``OFF`` a VM is moved only for a "must" rule.
    """

    vms: str
    automation: Automation


@dataclass(frozen=True, slots=True)
class BalancingSettings:
    """Settings of balancing (DRS). ``levels`` has one entry per hour of the day.

    ``overload``, ``selection`` and ``destination`` name policies, or are ``path.py:Name``.
    """

    automation: Automation = Automation.OFF
    criterion: Criterion = Criterion.CPU
    levels: tuple[int, ...] = (USUAL_LEVEL,) * HOURS
    interval_s: float = 600.0
    exceptions: tuple[VmException, ...] = ()
    overload: str = "threshold"
    selection: str = "minimum-migration-time"
    destination: str = "balance"


@dataclass(frozen=True, slots=True)
class PowerSettings:
    """Settings of power management (DPM). At least ``least_hosts`` hosts stay on."""

    automation: Automation = Automation.OFF
    levels: tuple[int, ...] = (USUAL_LEVEL,) * HOURS
    least_hosts: int = 1


class RuleKind(StrEnum):
    """Relation that a rule demands."""

    TOGETHER = "keep-together"
    APART = "keep-apart"
    HOSTS = "vms-to-hosts"


class Strength(StrEnum):
    """Weight of a rule. The negative ones keep VMs away from hosts."""

    MUST = "must"
    SHOULD = "should"
    MUST_NOT = "must-not"
    SHOULD_NOT = "should-not"

    @property
    def strict(self) -> bool:
        """Return whether the rule may never be broken."""
        return self in (Strength.MUST, Strength.MUST_NOT)


class Across(StrEnum):
    """Places of which VMs that are kept apart have one each."""

    HOSTS = "hosts"
    RACKS = "racks"


@dataclass(frozen=True, slots=True)
class Rule:
    """Rule for the hosts of VMs; ``vms`` and ``hosts`` are names, or patterns with wildcards."""

    name: str
    kind: RuleKind
    vms: tuple[str, ...]
    hosts: tuple[str, ...] = ()
    strength: Strength = Strength.MUST
    enabled: bool = True
    across: Across = Across.HOSTS  # of rules that keep VMs apart

    @property
    def spreads(self) -> bool:
        """Return whether it keeps VMs in different racks."""
        return self.across is Across.RACKS


#: Heartbeats between two plans, at least: fewer show too little of the effect of the last one.
LEAST_HEARTBEATS = 10


def interval_fault(interval_s: float, heartbeat_s: float) -> str:
    """Return the problem with an interval of balancing, or an empty string."""
    least_s = LEAST_HEARTBEATS * heartbeat_s
    if interval_s >= least_s:
        return ""
    return (
        f"{format_duration(interval_s)} is too short to measure the effect of a move; must be at "
        f"least {format_duration(least_s)} ({LEAST_HEARTBEATS} heartbeats)"
    )


def levels_of(usual: int, by_hours: Sequence[tuple[str, int]]) -> tuple[int, ...]:
    """Return the level of each hour: ``usual``, except in ``by_hours``, such as ``("8-18", 1)``.

    A range ends before its last hour, and may include midnight. Raises ``InvalidInput``.
    """
    levels = [checked_level(usual)] * HOURS
    for hours, level in by_hours:
        for hour in hours_in(hours):
            levels[hour] = checked_level(level)
    return tuple(levels)


def checked_level(level: int) -> int:
    """Return ``level``. Raises ``InvalidInput`` if there is no such level."""
    if level not in LEVELS:
        named = ", ".join(map(str, LEVELS))
        raise InvalidInput(f"invalid level {level}; use one of {named} (1 only enforces rules)")
    return level


def hours_in(text: str) -> list[int]:
    """Return the hours of ``8`` or ``8-18``. Raises ``InvalidInput``."""
    first, dash, last = (part.strip() for part in text.partition("-"))
    if first.isdecimal() and (last.isdecimal() if dash else not last):
        begin, end = int(first), int(last) if dash else int(first) + 1
        if begin < HOURS and end <= HOURS and begin != end:
            return [hour % HOURS for hour in range(begin, end if end > begin else end + HOURS)]
    raise InvalidInput(
        f"{text[:40]!r} is not a range of hours; use hours from 0 to 24, such as 8-18"
    )
