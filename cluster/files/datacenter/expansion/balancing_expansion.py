"""Expansion of balancing, power management and rules to their specifications."""

from __future__ import annotations

from cluster.files.datacenter.schema import balancing_schema as shape
from fusion.settings import balancing as settings


def balancing(entry: shape.Balancing) -> settings.BalancingSettings:
    return settings.BalancingSettings(
        automation=settings.Automation(entry.automation),
        criterion=settings.Criterion(entry.criterion),
        levels=entry.aggressiveness,
        interval_s=entry.interval,
        exceptions=tuple(
            settings.VmException(vms, settings.Automation(each.automation))
            for each in entry.exceptions
            for vms in each.vms
        ),
        overload=entry.overload,
        selection=entry.selection,
        destination=entry.destination,
    )


def power(entry: shape.PowerManagement) -> settings.PowerSettings:
    return settings.PowerSettings(
        automation=settings.Automation(entry.automation),
        levels=entry.aggressiveness,
        least_hosts=entry.least_hosts,
    )


def rule(entry: shape.Rule) -> settings.Rule:
    return settings.Rule(
        name=entry.name,
        kind=settings.RuleKind(entry.kind),
        vms=tuple(entry.vms),
        hosts=tuple(entry.hosts),
        strength=settings.Strength(entry.strength),
        enabled=entry.enabled,
        across=settings.Across(entry.across),
    )
