"""Packaged policies by their names in the datacenter file."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from fusion.errors import InvalidInput
from fusion.policy.balancing.custom import CustomPolicy
from fusion.policy.balancing.destination import Balance, Pack
from fusion.policy.balancing.overload import (
    InterquartileRange,
    LocalRegression,
    MedianAbsoluteDeviation,
    Threshold,
)
from fusion.policy.balancing.policies import DestinationPolicy, OverloadPolicy, SelectionPolicy
from fusion.policy.balancing.selection import MaximumCorrelation, MinimumMigrationTime, Random
from fusion.settings.balancing import BalancingSettings

OVERLOAD: dict[str, OverloadPolicy] = {
    "threshold": Threshold(),
    "iqr": InterquartileRange(),
    "mad": MedianAbsoluteDeviation(),
    "local-regression": LocalRegression(),
}
SELECTION: dict[str, SelectionPolicy] = {
    "minimum-migration-time": MinimumMigrationTime(),
    "random": Random(),
    "maximum-correlation": MaximumCorrelation(),
}
DESTINATION: dict[str, DestinationPolicy] = {"balance": Balance(), "pack": Pack()}

#: Names of the packaged policies, by the setting that names one.
PACKAGED: Mapping[str, Sequence[str]] = {
    "overload": tuple(OVERLOAD),
    "selection": tuple(SELECTION),
    "destination": tuple(DESTINATION),
}


@dataclass(frozen=True, slots=True)
class Policies:
    """Policies of a cluster.

    If it ``searches``, the planner looks for the fewest moves itself, and the policies decide only
    about hosts that are overloaded all the same.
    """

    overload: OverloadPolicy = field(default_factory=Threshold)
    selection: SelectionPolicy = field(default_factory=MinimumMigrationTime)
    destination: DestinationPolicy = field(default_factory=Balance)
    searches: bool = True


def chosen(settings: BalancingSettings, custom: Mapping[str, CustomPolicy]) -> Policies:
    """Return the policies that ``settings`` name, packaged ones or ``custom`` ones by reference.

    Raises ``InvalidInput``.
    """
    usual = BalancingSettings()
    return Policies(
        overload=_named("overload", settings.overload, OVERLOAD, custom),
        selection=_named("selection", settings.selection, SELECTION, custom),
        destination=_named("destination", settings.destination, DESTINATION, custom),
        searches=settings.selection == usual.selection
        and settings.destination == usual.destination,
    )


def remembers_nothing(settings: BalancingSettings) -> bool:
    """Return whether plans depend neither on earlier loads of hosts nor on random numbers."""
    usual = BalancingSettings()
    return all(getattr(settings, setting) == getattr(usual, setting) for setting in PACKAGED)


def is_custom(settings: BalancingSettings) -> bool:
    """Return whether ``settings`` name a policy that is not packaged."""
    return any(getattr(settings, setting) not in PACKAGED[setting] for setting in PACKAGED)


def _named[Policy](
    setting: str,
    name: str,
    packaged: Mapping[str, Policy],
    custom: Mapping[str, CustomPolicy],
) -> Policy | CustomPolicy:
    """Return the policy ``name`` for ``setting``. Raises ``InvalidInput``."""
    if name in packaged:
        return packaged[name]
    if name in custom:
        mistake = custom[name].mistake(setting)
        if mistake:
            raise InvalidInput(mistake)
        return custom[name]
    raise InvalidInput(
        f"{setting}: unknown policy {name[:60]!r}; use {' or '.join(packaged)}, or specify a "
        "policy file in the datacenter file before launch"
    )
