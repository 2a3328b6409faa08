"""Expansion of the settings of studies."""

from __future__ import annotations

from cluster.files.datacenter.schema.study_schema import Prices, Study
from fusion.studies.settings import NO_SETTINGS, StudySettings, Tier
from fusion.studies.settings import Prices as PricesSpec


def study_settings(entry: Study | None) -> StudySettings:
    if entry is None:
        return NO_SETTINGS
    prices = None if entry.prices is None else _prices(entry.prices)
    return StudySettings(entry.pue, entry.operation or 0.0, prices, entry.carbon)


def _prices(entry: Prices) -> PricesSpec:
    tiers = [
        Tier(
            name=tier.name,
            vms=tuple(tier.vms),
            vcpu_hour=tier.vcpu_hour,
            gib_hour=tier.gib_hour,
            level=tier.level / 100,
            credit=tier.credit / 100,
        )
        for tier in entry.tiers
    ]
    return PricesSpec(tuple(tiers), entry.currency or "", entry.kwh)
