"""Messages whose fields are the columns of a table."""

from __future__ import annotations

from collections.abc import Iterable, Sized

from fusion.errors import InvalidInput

#: Stores have signed integers of 64 bits, some messages unsigned ones.
LARGEST = (1 << 63) - 1


def check_numbers(field: str, numbers: Iterable[int]) -> None:
    """Raise ``InvalidInput`` where one of ``numbers`` is above ``LARGEST``."""
    if (largest := max(numbers, default=0)) > LARGEST:
        raise InvalidInput(f"{field}: {largest} is too large; the maximum is 2^63 - 1")


def check_lengths(rows: int, *columns: Sized) -> None:
    """Raise ``InvalidInput`` unless each of ``columns`` has this number of ``rows``."""
    for column in columns:
        if len(column) != rows:
            raise InvalidInput("the request's columns have different lengths")
