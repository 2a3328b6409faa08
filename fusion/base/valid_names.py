"""The rules for names, and a valid name for any text.

Most names are parts of paths and addresses, so they have few kinds of characters. Those of services
and of VMs are only shown and compared, so they may be in any script.
"""

from __future__ import annotations

import re
import unicodedata

#: Bytes of a name in UTF-8.
MAX_NAME_LENGTH = 63
NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]*", re.ASCII)

_LETTERS = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "Ä": "Ae", "Ö": "Oe", "Ü": "Ue", "ß": "ss", "æ": "ae"}
    | {"Æ": "Ae", "ø": "o", "Ø": "O", "ł": "l", "Ł": "L", "đ": "d", "Đ": "D"}
)
_OTHERS = re.compile(r"[^A-Za-z0-9_.]+")
_SIGNS = "-_."
#: Unicode counts these fillers as letters, but they show nothing.
_BLANK_LETTERS = "\u115f\u1160\u3164\uffa0"


def is_name(written: str) -> bool:
    return len(written) <= MAX_NAME_LENGTH and NAME.fullmatch(written) is not None


def usable(written: str) -> str:
    """Return ``written`` with letters, digits, dots and underscores, and hyphens for the rest."""
    if is_name(written):
        return written
    plain = composed(written).translate(_LETTERS)
    plain = unicodedata.normalize("NFKD", plain)
    plain = "".join(letter for letter in plain if not unicodedata.combining(letter))
    return _OTHERS.sub("-", plain).strip(_SIGNS)[:MAX_NAME_LENGTH].rstrip(_SIGNS)


def similar_name(written: str) -> str:
    """Return a valid name in place of ``written``. It has a letter, so YAML reads it as text."""
    name = usable(written[: 4 * MAX_NAME_LENGTH])
    return name if re.search("[A-Za-z]", name) else usable(f"name-{name or 1}")


def name_remedy(written: str) -> str:
    """Return the end of a sentence that refuses ``written`` as a name."""
    remedy = (
        f"try {similar_name(written)} (up to {MAX_NAME_LENGTH} ASCII letters, digits and - _ . "
        "starting with a letter or digit)"
    )
    if is_name_in_any_script(composed(written)):
        return f"only services and VMs without programs can use non-ASCII letters; {remedy}"
    return remedy


def composed(written: str) -> str:
    """Return ``written`` in the form in which names are stored and compared (NFC).

    Keyboards and file systems differ in whether ``ü`` is one character or two.
    """
    return unicodedata.normalize("NFC", written)


def is_name_in_any_script(written: str) -> bool:
    """Return whether a service or a VM can have this name, which must be composed."""
    if written.isascii():
        return is_name(written)
    return (
        size_of_name(written) <= MAX_NAME_LENGTH
        and _is_letter_or_digit(written[0])
        and all(map(is_name_character, written))
        and written == composed(written)
    )


def is_name_character(character: str) -> bool:
    """Return whether ``character`` can be in a name in any script, after its first one."""
    return character in _SIGNS or _is_letter_or_digit(character) or _is_mark(character)


def size_of_name(written: str) -> int:
    """Return the bytes of ``written`` in UTF-8, also if a terminal has sent invalid ones."""
    return len(written.encode(errors="replace"))


def cut_to_size(name: str, size_bytes: int) -> str:
    """Return the longest beginning of ``name`` that has at most so many bytes."""
    return name.encode()[:size_bytes].decode(errors="ignore")


def usable_in_any_script(written: str) -> str:
    """Return ``written`` as a name in any script, with hyphens for what a name cannot have."""
    text = composed(written)
    if is_name_in_any_script(text):
        return text
    words = "".join(each if is_name_character(each) else " " for each in text)
    name = "-".join(words.replace("-", " ").split())
    first = next((at for at, each in enumerate(name) if _is_letter_or_digit(each)), len(name))
    return cut_to_size(name[first:], MAX_NAME_LENGTH).rstrip(_SIGNS)


def similar_name_in_any_script(written: str) -> str:
    """Return a valid name of a service or a VM in place of ``written``."""
    name = usable_in_any_script(written[: 4 * MAX_NAME_LENGTH])
    return similar_name(written) if name.isascii() else name


def remedy_in_any_script(written: str) -> str:
    """Return the end of a sentence that refuses ``written`` as the name of a service or a VM."""
    return (
        f"try {similar_name_in_any_script(written)} (up to {MAX_NAME_LENGTH} bytes of letters, "
        "digits and - _ . starting with a letter or digit)"
    )


def _is_letter_or_digit(character: str) -> bool:
    return (character.isalpha() or character.isdecimal()) and character not in _BLANK_LETTERS


def _is_mark(character: str) -> bool:
    return unicodedata.category(character).startswith("M")
