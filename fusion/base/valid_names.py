"""The rule for names, and a valid name for any text.

Names are parts of paths, addresses and labels of metrics, so they have few kinds of characters.
"""

from __future__ import annotations

import re
import unicodedata

MAX_NAME_LENGTH = 63
NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]*", re.ASCII)

_LETTERS = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "Ä": "Ae", "Ö": "Oe", "Ü": "Ue", "ß": "ss", "æ": "ae"}
    | {"Æ": "Ae", "ø": "o", "Ø": "O", "ł": "l", "Ł": "L", "đ": "d", "Đ": "D"}
)
_OTHERS = re.compile(r"[^A-Za-z0-9_.]+")


def is_name(written: str) -> bool:
    return len(written) <= MAX_NAME_LENGTH and NAME.fullmatch(written) is not None


def usable(written: str) -> str:
    """Return ``written`` with letters, digits, dots and underscores, and hyphens for the rest."""
    if is_name(written):
        return written
    plain = unicodedata.normalize("NFC", written).translate(_LETTERS)
    plain = unicodedata.normalize("NFKD", plain)
    plain = "".join(letter for letter in plain if not unicodedata.combining(letter))
    return _OTHERS.sub("-", plain).strip("-._")[:MAX_NAME_LENGTH].rstrip("-._")


def similar_name(written: str) -> str:
    """Return a valid name in place of ``written``. It has a letter, so YAML reads it as text."""
    name = usable(written[: 4 * MAX_NAME_LENGTH])
    return name if re.search("[A-Za-z]", name) else usable(f"name-{name or 1}")


def name_remedy(written: str) -> str:
    """Return the end of a sentence that refuses ``written`` as a name."""
    return (
        f"write for example {similar_name(written)} (up to {MAX_NAME_LENGTH} ASCII letters, digits "
        "and - _ . with a letter or digit first)"
    )
