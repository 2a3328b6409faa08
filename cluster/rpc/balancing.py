"""Conversion of settings for balancing, and of rules, from and to their messages."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum

from cluster.rpc.v1 import balancing_pb2, common_pb2
from fusion.errors import InvalidInput
from fusion.settings.balancing import (
    HOURS,
    Across,
    Automation,
    BalancingSettings,
    Criterion,
    PowerSettings,
    Rule,
    RuleKind,
    Strength,
    VmException,
    checked_level,
)


def balancing_to_message(settings: BalancingSettings) -> common_pb2.BalancingSettings:
    return common_pb2.BalancingSettings(
        automation=settings.automation,
        criterion=settings.criterion,
        levels=settings.levels,
        interval_s=settings.interval_s,
        exceptions=[
            common_pb2.BalancingSettings.VmException(vms=each.vms, automation=each.automation)
            for each in settings.exceptions
        ],
        overload=settings.overload,
        selection=settings.selection,
        destination=settings.destination,
    )


def balancing_from_message(message: common_pb2.BalancingSettings) -> BalancingSettings:
    """Return the settings in ``message``. Raises ``InvalidInput``."""
    return BalancingSettings(
        automation=word(Automation, message.automation, "automation"),
        criterion=word(Criterion, message.criterion, "criterion"),
        levels=_levels(message.levels),
        interval_s=message.interval_s,
        exceptions=tuple(
            VmException(each.vms, word(Automation, each.automation, "exceptions.automation"))
            for each in message.exceptions
        ),
        overload=message.overload,
        selection=message.selection,
        destination=message.destination,
    )


def power_to_message(settings: PowerSettings) -> common_pb2.PowerSettings:
    return common_pb2.PowerSettings(
        automation=settings.automation, levels=settings.levels, least_hosts=settings.least_hosts
    )


def power_from_message(message: common_pb2.PowerSettings) -> PowerSettings:
    """Return the settings in ``message``. Raises ``InvalidInput``."""
    return PowerSettings(
        automation=word(Automation, message.automation, "automation"),
        levels=_levels(message.levels),
        least_hosts=message.least_hosts,
    )


def rule_to_message(rule: Rule, cluster: str, broken: str = "") -> balancing_pb2.PlacementRule:
    return balancing_pb2.PlacementRule(
        cluster=cluster,
        name=rule.name,
        kind=rule.kind,
        strength=rule.strength,
        vms=rule.vms,
        hosts=rule.hosts,
        enabled=rule.enabled,
        broken=broken,
        across="" if rule.across is Across.HOSTS else rule.across,
    )


def rule_from_message(message: balancing_pb2.PlacementRule) -> Rule:
    """Return the rule in ``message``. Raises ``InvalidInput``."""
    return Rule(
        name=message.name,
        kind=word(RuleKind, message.kind, "kind"),
        vms=tuple(message.vms),
        hosts=tuple(message.hosts),
        strength=word(Strength, message.strength or Strength.MUST, "strength"),
        enabled=message.enabled,
        across=word(Across, message.across or Across.HOSTS, "across"),
    )


def word[Word: StrEnum](members: type[Word], written: str, field: str) -> Word:
    """Return the member of an enumeration that ``written`` is. Raises ``InvalidInput``."""
    if written not in list(members):
        raise InvalidInput(f"{field}: {written[:60]!r} is not valid; use {' or '.join(members)}")
    return members(written)


def _levels(levels: Iterable[int]) -> tuple[int, ...]:
    checked = tuple(checked_level(level) for level in levels)
    if len(checked) != HOURS:
        raise InvalidInput(f"levels: expected {HOURS}, one per hour, but got {len(checked)}")
    return checked
