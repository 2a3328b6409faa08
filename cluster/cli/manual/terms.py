"""Terms of the search: the stems of words, without the words that every sentence has.

The site gets these tables with its index, so the patterns have to be valid in JavaScript too.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache
from itertools import pairwise
from pathlib import Path

#: A word in lower case; N+1 and I/O are one each.
WORD = r"\bi/o\b|[a-z0-9]+(?:\+[0-9])?"

_STOP_WORDS = """
a about after all also am an and another any are as at be because been before being both but by can
could d did do does doesn doing don each else for from got had happen happens has
have having here how i if in into is isn it its just let like ll m me might must my need needs no
not of on only onto or other our please possible s should so some such t than that the their them
then there these they this those to too us use used using ve very via want was way we were what
when where whether which while who why will with without won would you your
"""
STOP_WORDS = frozenset(_STOP_WORDS.split())

#: Endings and their replacements, applied in this order. A stem need not be a word: "migrations",
#: "migrated" and "migrating" only have to get the same one. The dots in each lookbehind are the
#: letters that must remain, so that short words stay apart.
ENDINGS = (
    (r"/", ""),  # i/o: io
    (r"(?<=.[^s])(?<!^dr)s$", ""),  # DRS is no plural of DR
    (r"(?<=...)(ing|(?<!e)ed)$", ""),  # booting, booted: boot; speed stays
    # placement: place; failover keeps its "over"
    (r"(?<=....)(ability|able|ation|ate?|ion|ment|ure|ance|ant|(?<!ov)er|ly)$", ""),
    (r"(?<=...)e$", ""),  # place: plac, like placing
    (r"(?<=over)y$", ""),  # recovery: recover
    (r"(?<=...)y$", "i"),  # policy: polici, like policies
    (r"(?<=...)iz$", "is"),  # American and British spelling
    (r"(?<=..([bgmnpt]))\1$", ""),  # stopp, from stopped: stop
)

_WORD = re.compile(WORD)
_ENDINGS = [(re.compile(ending), replacement) for ending, replacement in ENDINGS]


def words(text: str) -> list[str]:
    """Return the words of ``text`` that are searched for."""
    return [word for word in _WORD.findall(text.lower()) if word not in STOP_WORDS]


@cache
def stem(word: str) -> str:
    for ending, replacement in _ENDINGS:
        word = ending.sub(replacement, word)
    return word


def stems(text: str) -> list[str]:
    return [stem(word) for word in words(text)]


#: Terms that say little about the subject of a question, unless it has no others.
WEAK_TERMS = frozenset(
    stems(
        "vSphere VMware Proxmox PVE new old existing different specific same between two many much "
        "long high low get make put set take run go work show see find check give know enable "
        "configure"
    )
)


def pairs(found: list[str]) -> list[str]:
    """Join each two adjacent terms into one, so that "roll back" also finds "rollback"."""
    return [first + second for first, second in pairwise(found)]


@cache
def synonyms() -> Mapping[str, list[str]]:
    """Return the terms of the manual that are searched for together with a reader's term.

    Each line of ``synonyms.txt`` has the form ``phrases of readers -> phrases of the manual``.
    """
    found: dict[str, list[str]] = {}
    for line in Path(__file__).with_name("synonyms.txt").read_text("utf-8").splitlines():
        if line and not line.startswith("#"):
            of_readers, of_manual = (
                ["".join(stems(phrase)) for phrase in side.split(",")] for side in line.split("->")
            )
            for term in of_readers:
                found.setdefault(term, []).extend(each for each in of_manual if each != term)
    return found
