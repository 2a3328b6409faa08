"""Names in sentences: lists of them, and suggestions for misspelt ones."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Mapping, Sequence

WILDCARD = re.compile(r"[*?\[]")

_DIGITS = re.compile(r"([0-9]+)")
_SEPARATOR = re.compile(r"[-_.]")

#: Right letters with which a name is recognised despite two wrong ones, instead of one.
_LONG_NAME = 7


def closest(written: str, possible: Iterable[str]) -> str | None:
    """Return the name among ``possible`` that is closest to ``written``, or ``None`` if none is
    close.

    Names that differ only by their numbers are compared by these: cna-9 is closest to cna-09, then
    to cna-08. A word alone stands for the first name that has it: crash for host_crash.
    """
    words, numbers = _parts(written)
    folded: dict[str, str] = {}
    alike: list[tuple[list[int], str]] = []
    for name in possible:
        folded.setdefault(name.lower(), name)
        its_words, its_numbers = _parts(name)
        if numbers and its_words == words:
            apart = [abs(own - its) for own, its in zip(numbers, its_numbers, strict=True)]
            alike.append((apart, name))
    if alike:
        return min(alike)[1]
    whole = [name for low, name in folded.items() if written.lower() in _SEPARATOR.split(low)]
    if written.isalpha() and whole and written.lower() not in folded:
        return whole[0]
    close = difflib.get_close_matches(written.lower(), folded, n=1, cutoff=0.6)
    return folded[close[0]] if close else None


def is_misspelt(written: str, name: str) -> bool:
    """Return whether ``written`` is ``name`` with a typing error, or with another number.

    A name that is only similar often means something else: ``vms_lost`` is not ``hosts_lost``.
    """
    own, its = (_SEPARATOR.sub("", "".join(_parts(each)[0])) for each in (written, name))
    changes = difflib.SequenceMatcher(None, own, its)
    same = sum(block.size for block in changes.get_matching_blocks())
    return max(len(own), len(its)) - same <= 1 + (same >= _LONG_NAME)


def narrowed[Item](by_name: Mapping[str, Item], only: str) -> Mapping[str, Item]:
    """Return the entry called ``only``, if there is one; all entries if ``only`` is empty."""
    if not only:
        return by_name
    return {only: by_name[only]} if only in by_name else {}


def suggestion(written: str, possible: Iterable[str], otherwise: str) -> str:
    """Return the end of a sentence about a misspelt name: the closest one, or ``otherwise``."""
    close = closest(written, possible)
    return f"did you mean {close}?" if close else otherwise


def capitalised(text: str) -> str:
    """Return ``text`` as the beginning of a sentence. It keeps names such as "VM" and "vSAN"."""
    return text if text[1:2].isupper() else text[:1].upper() + text[1:]


def format_names(names: Sequence[str], most: int) -> str:
    """Return the first ``most`` of ``names``, and the number of the others."""
    more = len(names) - most
    shown = ", ".join(names[:most])
    return f"{shown} and {more} more" if more > 0 else shown


def some_of(names: Sequence[str], shown: int = 3) -> str:
    """Return the first of ``names``, and the number of the others, for sentences."""
    if len(names) <= shown + 1:
        return ", ".join(names)
    return f"{', '.join(names[:shown])} and {len(names) - shown} more"


def _parts(name: str) -> tuple[list[str], list[int]]:
    parts = _DIGITS.split(name.lower()[:200])
    return parts[::2], [int(digits) for digits in parts[1::2]]
