"""Values of cells, in the forms in which people and spreadsheets write them."""

from __future__ import annotations

import math
import re
import unicodedata
from datetime import datetime

#: Separators of thousands: blanks of several widths and apostrophes.
_BLANKS = re.compile(r"[\s'’]+")
#: Points or commas before groups of digits, as in 131,072 or (in India) 1,31,072.
_GROUPED = re.compile(r"[-+]?[1-9][0-9]{0,2}([,.])(?:[0-9]{2,3}\1)*[0-9]{3}")
_GROUPED_DECIMAL = re.compile(
    r"([-+]?[0-9]{1,3}([,.])(?:[0-9]{2,3}\2)*[0-9]{3})(?!\2)[,.]([0-9]{0,18})"
)
_NUMBER = re.compile(r"[-+]?[0-9]{1,18}(?:[,.][0-9]{0,18})?(?:[eE][-+]?[0-9]{1,2})?")
_UNIT = re.compile(r"(?:mi?b|mhz)$", re.IGNORECASE)

#: Truth values in the languages of spreadsheets, which translate them when they save CSV files.
_YES = frozenset(
    word.casefold()
    for word in (
        *("1", "x", "on", "enabled", "true", "yes", "y", "wahr", "ja", "j", "vrai", "oui"),
        *("verdadero", "sí", "si", "vero", "sì", "verdadeiro", "sim", "waar", "sant", "sand"),
        *("sann", "tosi", "kyllä", "prawda", "tak", "pravda", "ano", "igaz", "igen", "adevărat"),
        *("cert", "doğru", "evet", "αληθησ", "истина", "да", "істина", "так", "是"),
    )
)
_NO = frozenset(
    word.casefold()
    for word in (
        *("0", "off", "disabled", "false", "no", "n", "falsch", "nein", "faux", "non", "falso"),
        *("não", "onwaar", "nee", "falskt", "nej", "falsk", "usann", "nei", "epätosi", "ei"),
        *("fałsz", "nie", "nepravda", "ne", "hamis", "nem", "fals", "nu", "yanliş", "yanlış"),
        *("hayır", "ψευδησ", "ложь", "нет", "хибність", "ні", "否"),
    )
)


def text(value: object) -> str:
    """Return the text of a cell, without surrounding blanks; an empty cell has none."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).upper()
    if isinstance(value, float) and value.is_integer() and abs(value) < 1e15:
        return str(int(value))
    if isinstance(value, datetime):
        return value.isoformat(" ")
    return " ".join(unicodedata.normalize("NFC", str(value)).split())


def truth(value: object) -> bool | None:
    """Return the truth value in a cell, also as text; None where there is none."""
    if isinstance(value, bool):
        return value
    written = text(value).casefold()
    return True if written in _YES else False if written in _NO else None


def whole(value: object) -> int | None:
    """Return the whole number in a cell, None where there is none.

    Points and commas before groups of three digits separate thousands.
    """
    found = amount(value)
    return int(found) if found is not None and found.is_integer() else None


def amount(value: object) -> float | None:
    """Return the number in a cell that is usually a whole one, as those of MHz and MiB are.

    Points and commas before groups of three digits separate thousands.
    """
    if isinstance(value, str):
        written = _UNIT.sub("", _digits(value))
        if _GROUPED.fullmatch(written):
            return float(written.replace(",", "").replace(".", ""))
        return decimal(written)
    return decimal(value)


def decimal(value: object) -> float | None:
    """Return the number in a cell, with a decimal point or comma; None where there is none."""
    if isinstance(value, bool):
        return None
    if isinstance(value, int | float):
        return float(value) if math.isfinite(value) else None
    written = _digits(value).removesuffix("%") if isinstance(value, str) else ""
    if grouped := _GROUPED_DECIMAL.fullmatch(written):
        written = f"{grouped[1].replace(grouped[2], '')}.{grouped[3]}"
    return float(written.replace(",", ".")) if _NUMBER.fullmatch(written) else None


def _digits(written: str) -> str:
    """Return a number without blanks, and with the usual form of each digit."""
    return _BLANKS.sub("", unicodedata.normalize("NFKC", written))
