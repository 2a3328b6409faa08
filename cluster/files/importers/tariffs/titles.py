"""Names of columns with prices and carbon intensities, and the units in them."""

from __future__ import annotations

import re
from enum import StrEnum
from typing import NamedTuple


class Quantity(StrEnum):
    """Content of a column."""

    PRICE = "price"
    CARBON = "carbon"


class Title(NamedTuple):
    """Meaning of a column. ``factor`` makes its numbers those of a kWh, in a whole currency or in
    grams; None if it has no unit. Of several such columns, the one with the lowest ``rank`` counts.
    """

    quantity: Quantity
    factor: float | None
    currency: str = ""
    rank: int = 1


_KWH = {"kwh": 1.0, "mwh": 1e-3, "gwh": 1e-6}
_PER = r"\s*(?:/|per)\s*([kmg]wh)"

_GRAMS = {"g": 1.0, "kg": 1e3, "t": 1e6, "ton": 1e6, "tonne": 1e6, "lb": 453.592}
#: Some programs write a question mark or nothing for the subscript in CO₂.
_CARBON_UNIT = re.compile(
    r"(?<![a-z])(kg|g|t|ton|tonne|lb)s?[\s-]*(?:co[^a-z/]{0,3}(?:equiv[a-z]*|eq|e)?\.?)?"
    rf"(?:{_PER}| ([kmg]wh))"
)
_CARBON = re.compile(r"carbon|co[2₂]|emission|greenhouse|\b[gt]hg")
_NO_CARBON = re.compile(r"%|percent|free|low carbon|\bcosts?\b|price")

_CURRENCIES = {"€": "EUR", "euro": "EUR", "£": "GBP", "$": "USD", "¥": "JPY"}
_HUNDREDTHS = {"p": "GBP", "pence": "GBP"} | dict.fromkeys(
    ("c", "ct", "cent", "cents", "¢", "öre", "øre", "ore", "rp", "rp."), ""
)
_CURRENCY = "|".join(map(re.escape, sorted((*_CURRENCIES, *_HUNDREDTHS), key=len, reverse=True)))
_PRICE_UNIT = re.compile(
    rf"(?<![^\W\d_])(?:({_CURRENCY}|[a-z]{{3}}){_PER}|(eur|usd|gbp|chf) ([kmg]wh))"
)
_IN_BRACKETS = re.compile(rf"[\[(]({_CURRENCY}|[a-z]{{3}})[\])]")
_PRICE = re.compile(
    r"price|preis|prix|precio|preço|prezzo|prijs|\bpris\b|\bcena\b|tariff?\b|\bcosts?\b|\bkosten\b"
)

_LIFE_CYCLE = re.compile(r"life.?cycle|\blca\b")
_DAY_AHEAD = re.compile(r"day.?ahead")


def title_of(written: str) -> Title | None:
    """Return the meaning of the name of a column, None if it has neither prices nor carbon."""
    name = " ".join(written.casefold().replace("_", " ").split())
    if mass := _CARBON_UNIT.search(name):
        factor = _GRAMS[mass[1]] * _KWH[mass[2] or mass[3]]
        return Title(Quantity.CARBON, factor, rank=0 if _LIFE_CYCLE.search(name) else 1)
    rank = 0 if _DAY_AHEAD.search(name) else 1
    if price := _PRICE_UNIT.search(name):
        part, currency = _currency(price[1] or price[3])
        return Title(Quantity.PRICE, part * _KWH[price[2] or price[4]], currency, rank)
    if _CARBON.search(name):
        return None if _NO_CARBON.search(name) else Title(Quantity.CARBON, None)
    if _PRICE.search(name):
        found = _IN_BRACKETS.search(name)
        return Title(Quantity.PRICE, None, _currency(found[1])[1] if found else "", rank)
    return None


def is_unit(written: str) -> bool:
    """Return whether a cell has a unit of prices or carbon intensities, and nothing else."""
    unit = written.casefold().strip(" []()").removeprefix("in ")
    return bool(_CARBON_UNIT.fullmatch(unit) or _PRICE_UNIT.fullmatch(unit))


def title_in_cell(unit: str) -> Title | None:
    """Return the meaning of the unit beside a number, such as ``€`` or ``g/kWh``, if it is one."""
    name = unit.casefold()
    if is_unit(name):
        return title_of(name)
    if name in _HUNDREDTHS:
        return title_of(f"{name}/kwh")
    if name in _CURRENCIES or (len(unit) == len("EUR") and unit.isalpha() and unit.isupper()):
        return Title(Quantity.PRICE, None, _currency(name)[1])
    return None


def _currency(unit: str) -> tuple[float, str]:
    """Return the part of a currency that ``unit`` is, and the currency if it tells that."""
    if unit in _HUNDREDTHS:
        return 0.01, _HUNDREDTHS[unit]
    return 1.0, _CURRENCIES.get(unit, unit.upper())
