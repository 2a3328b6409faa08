"""Lists whose length clients ask first."""

from __future__ import annotations

from collections.abc import Sequence


def counted[T](values: Sequence[T], most: int) -> tuple[Sequence[T], int]:
    """Return at most ``most`` values, and how many there are: clients first ask for none."""
    return values[: max(most, 0)], len(values)


def passes(properties: int, flags: int, groups: Sequence[int]) -> bool:
    """Return whether the filters in ``flags`` select an object with the bits ``properties``.

    Each of ``groups`` has the bits of one property. Without any of them, all objects pass.
    """
    return all(flags & group & properties for group in groups if flags & group)


def listed[T](values: Sequence[T], wanted: int) -> tuple[Sequence[T], int]:
    """Return the values if they are ``wanted``, and how many there are."""
    return (values if wanted else ()), len(values)
