"""Numbers of the network cards of a VM. Those of the others stay when one is detached."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import count
from typing import Protocol

from fusion.base.violation import Violation


class Card(Protocol):
    """Network card, as a value or as a message."""

    @property
    def number(self) -> int: ...


def by_number[Numbered: Card](cards: Iterable[Numbered]) -> dict[int, Numbered]:
    """Return ``cards`` by their numbers. One that has none follows the card before it."""
    found: dict[int, Numbered] = {}
    last = -1
    for card in cards:
        last = card.number or last + 1
        found[last] = card
    return found


def free_number(cards: Mapping[int, object]) -> int:
    """Return the lowest number that none of ``cards`` has."""
    return next(number for number in count() if number not in cards)


def written_numbers(numbers: Iterable[int]) -> Iterator[int]:
    """Yield the numbers to write into cards that have ``numbers``: 0 where they follow the card
    before them.
    """
    following = 0
    for number in numbers:
        yield 0 if number == following else number
        following = number + 1


def number_violations(cards: Iterable[Card]) -> Iterator[Violation]:
    """Yield the rule that the numbers of ``cards`` break."""
    last = -1
    for card in cards:
        number = card.number or last + 1
        if number <= last:
            yield Violation(
                "nics",
                f"NIC {number} is listed after NIC {last}",
                "list the NICs in numerical order",
            )
            return
        last = number
