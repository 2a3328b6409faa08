"""Price and carbon intensity of energy, which may change with time."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from fusion.arrays import Floats
from fusion.base.repeatable import dot

if TYPE_CHECKING:
    from fusion.studies.result import Result, Steps
    from fusion.studies.settings import StudySettings

_GRAMS = 1000.0


@dataclass(frozen=True, slots=True, eq=False)
class Rate:
    """Amount for each kWh. Each of ``values`` holds from its instant in ``at_s`` until the next
    one. The first also holds before, and the last one after.

    Instants are seconds since the beginning of the study, and rise.
    """

    at_s: Floats
    values: Floats

    @staticmethod
    def constant(value: float) -> Rate:
        """Return a rate that does not change."""
        return Rate(np.zeros(1), np.array([value]))

    def total(self, steps: Steps) -> float:
        """Return the amount for the energy of ``steps``, in each of which the power is constant."""
        ends_s = steps.at_s + steps.lasting_s
        means = (self._until(ends_s) - self._until(steps.at_s)) / steps.lasting_s
        return float(dot(steps.energy_kwh, means))

    def course(self, until_s: float) -> list[tuple[float, float]]:
        """Return the instants until ``until_s`` at which the value changes, and these values."""
        first = max(int(np.searchsorted(self.at_s, 0.0, "right")) - 1, 0)
        end = max(int(np.searchsorted(self.at_s, until_s)), first + 1)
        at_s, values = np.maximum(self.at_s[first:end], 0.0), self.values[first:end]
        at_s[0] = 0.0
        changes = np.append(True, np.diff(values) != 0)
        return list(zip(at_s[changes].tolist(), values[changes].tolist(), strict=True))

    def _until(self, now_s: Floats) -> Floats:
        """Return the integral of the values from the first instant to each of ``now_s``."""
        sums = np.concatenate([[0.0], np.cumsum(self.values[:-1] * np.diff(self.at_s))])
        place = np.maximum(np.searchsorted(self.at_s, now_s, "right") - 1, 0)
        integral: Floats = sums[place] + self.values[place] * (now_s - self.at_s[place])
        return integral


@dataclass(frozen=True, slots=True, eq=False)
class Tariff:
    """Price of a kWh in a ``currency``, and the grams of CO2 that it causes; None if not known."""

    price: Rate | None = None
    carbon: Rate | None = None
    currency: str = ""


def tariff_of(settings: StudySettings) -> Tariff:
    """Return the tariff of a study: that of its table, and else the constants of the file."""
    table, prices = settings.tariff or Tariff(), settings.prices
    price, carbon = table.price, table.carbon
    if price is None and prices is not None:
        price = Rate.constant(prices.kwh)
    if carbon is None and settings.carbon is not None:
        carbon = Rate.constant(settings.carbon)
    return Tariff(price, carbon, currency_of(settings))


def currency_of(settings: StudySettings | None) -> str:
    """Return the currency of all prices of a study, empty if it is not named."""
    if settings is None:
        return ""
    named = "" if settings.prices is None else settings.prices.currency
    return (settings.tariff or Tariff()).currency or named


def energy_costs(result: Result, settings: StudySettings) -> dict[str, float]:
    """Return the price and the CO2 of the energy of a study, by the names of measures.

    There are none where the power of a host is not known.
    """
    if not np.isfinite(result.energy_kwh).all():
        return {}
    tariff, found = tariff_of(settings), dict[str, float]()
    if tariff.price is not None:
        found["energy_price"] = tariff.price.total(result.steps)
    if tariff.carbon is not None:
        found["co2_kg"] = tariff.carbon.total(result.steps) / _GRAMS
    return found
