"""Tariff of a study from one or several tables."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from statistics import median

import numpy as np

from cluster.files.importers.tariffs.reader import Readings, read_readings
from cluster.files.importers.tariffs.titles import Quantity
from cluster.files.tables import UNNAMED, Notation
from fusion.arrays import Floats
from fusion.errors import InvalidInput
from fusion.studies.matching import DAY_S, Match, matched
from fusion.studies.tariff import Rate, Tariff
from fusion.units import format_count, format_duration

#: Gap at an end of a table that the nearest value fills. In longer ones, prices are yet to come.
_LONGEST_GAP_S = 6 * 3600.0


def read_tariff(
    paths: Sequence[Path],
    starts_at: datetime,
    until_s: float,
    currency: str,
    notation: Notation = UNNAMED,
) -> tuple[Tariff, Sequence[str]]:
    """Return the tariff of a study that begins at ``starts_at``, and notes on it.

    Other prices of the study are in ``currency``. Raises ``InvalidInput``.
    """
    found: list[Readings] = []
    for path in paths:
        try:
            found += read_readings(path, notation)
        except OSError as error:
            raise InvalidInput(f"--tariff: {path} cannot be read: {error.strerror}") from error
        except InvalidInput as error:
            raise InvalidInput(f"--tariff: {error}") from None
    own = _currency(found, currency)
    start_s = starts_at.replace(tzinfo=UTC).timestamp()
    rates, notes = dict[Quantity, Rate](), [*_on_zones(found)]
    for quantity in Quantity:
        parts = [each for each in found if each.quantity is quantity]
        if parts:
            rates[quantity], more = _rate(_joined(parts), start_s, until_s)
            notes += more
    return Tariff(rates.get(Quantity.PRICE), rates.get(Quantity.CARBON), own), notes


def _currency(found: Sequence[Readings], usual: str) -> str:
    """Return the currency of all prices. Raises ``InvalidInput`` if there are several."""
    named = [(each.source, each.currency) for each in found if each.currency]
    named += [("the datacenter file", usual)] if usual else []
    if not named:
        return ""
    first, currency = named[0]
    for source, other in named:
        if other.casefold() != currency.casefold():
            raise InvalidInput(
                f"--tariff: {first} has prices in {currency}, but {source} has them in {other}; "
                "convert them to one currency"
            )
    return currency


def _on_zones(found: Sequence[Readings]) -> Iterator[str]:
    """Yield a note if tables are in several time zones."""
    sources = {each.zone: each.source for each in found if each.zone}
    if len(sources) > 1:
        zones = ", ".join(f"{source} in {zone}" for zone, source in sources.items())
        yield f"{zones}: times are used as written, so one of them is a few hours off"


def _joined(parts: Sequence[Readings]) -> Readings:
    """Return the values of several tables as one, for example of each month."""
    if len(parts) == 1:
        return parts[0]
    if len({each.daily for each in parts}) > 1:
        raise InvalidInput(
            f"--tariff: {parts[0].source} and {parts[1].source} both provide a "
            f"{parts[0].quantity}, and one of them doesn't have dates; remove one"
        )
    at_s = np.concatenate([each.at_s for each in parts])
    order = np.argsort(at_s, kind="stable")
    values = np.concatenate([each.values for each in parts])[order]
    missing = sum(each.missing for each in parts)
    first, last = (
        min(parts, key=lambda each: each.at_s[0]),
        max(parts, key=lambda each: each.at_s[-1]),
    )
    return replace(
        parts[0],
        at_s=at_s[order],
        values=values,
        missing=missing,
        first_gap=first.first_gap,
        last_gap=last.last_gap,
    )


def _with_ends(readings: Readings) -> tuple[Floats, Floats, list[str]]:
    """Return instants and values with those of short gaps at the ends, and a note on each gap."""
    at_s, values, notes = readings.at_s, readings.values, []
    if (gap := readings.first_gap) is not None:
        if readings.daily:
            notes.append(f"{gap.place} is empty; using the last value of the day")
        elif at_s[0] - gap.at_s <= _LONGEST_GAP_S:
            at_s, values = np.append(gap.at_s, at_s), np.append(values[0], values)
            notes.append(f"{gap.place} is empty; using the next value")
        else:
            notes.append(f"{gap.place} is empty; values start at {_date(at_s[0])}")
    if (gap := readings.last_gap) is not None:
        if readings.daily or gap.at_s - at_s[-1] <= _LONGEST_GAP_S:
            at_s, values = np.append(at_s, gap.at_s), np.append(values, values[-1])
            notes.append(f"{gap.place} is empty; using the previous value")
        else:
            notes.append(f"{gap.place} is empty; values end at {_date(at_s[-1])}")
    return at_s, values, notes


def _rate(readings: Readings, start_s: float, until_s: float) -> tuple[Rate, list[str]]:
    """Return the rate of a study that begins at ``start_s``, and notes on it."""
    at_s, values, on_ends = _with_ends(readings)
    source = readings.source
    if readings.daily:
        if at_s[0] > 0:  # the last value of the day before holds
            at_s, values = np.append(0.0, at_s), np.append(values[-1], values)
        ends_s = DAY_S
    else:
        steps = np.diff(at_s)
        ends_s = float(at_s[-1]) + (median(steps[steps > 0].tolist()) if steps.any() else DAY_S)
    notes = [*on_ends]
    if readings.missing:
        missing = format_count(readings.missing, f"{readings.quantity} value")
        notes.append(f"{source}: {missing} missing; using the previous value")
    found = matched(at_s, values, ends_s, start_s, until_s)
    if found is None:
        lasting = format_duration(ends_s - float(at_s[0]))
        raise InvalidInput(
            f"--tariff: {source} covers only {lasting}, at a different time from the study, which "
            f"starts at {_date(start_s)}; provide values for a whole day"
            + "".join(f"\n{note}" for note in on_ends)
        )
    if found.match is not Match.SAME_TIME and not readings.daily:
        notes.append(
            f"{source} doesn't have a {readings.quantity} for {_date(start_s)}; using values from "
            f"the {found.match.value}, starting at {_date(found.begins_s)}"
        )
    return found.rate, notes


def _date(at_s: float) -> str:
    return f"{datetime.fromtimestamp(at_s, UTC):%Y-%m-%d %H:%M}"
