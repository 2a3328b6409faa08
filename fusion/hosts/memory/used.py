"""Used memory of a guest, as files and commands state it."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass

from fusion.base import plausible
from fusion.errors import InvalidInput
from fusion.units import decimal_comma, format_size, parse_share


@dataclass(frozen=True, slots=True)
class UsedMemory:
    """A size or a share."""

    size_bytes: int = 0
    share: float = 0.0

    def of(self, memory_bytes: int) -> int:
        """Return what a VM with ``memory_bytes`` uses. Raises ``InvalidInput`` if it has less."""
        if self.size_bytes > memory_bytes:
            raise InvalidInput(
                f"{format_size(self.size_bytes)} is more than the VM's "
                f"{format_size(memory_bytes)} of memory; use a smaller size, or a percentage such "
                "as 80%"
            )
        return self.size_bytes or round(self.share * memory_bytes)


def parse_used(value: object) -> UsedMemory:
    """Return the used memory in ``60GiB`` or ``80%``. Raises ``InvalidInput``."""
    if isinstance(value, str) and "%" in value:
        try:
            return UsedMemory(share=parse_share(value))
        except InvalidInput:
            advice = f"{value!r} is not a valid percentage; use 0% to 100%, or a size"
            raise InvalidInput(decimal_comma(value) or advice) from None
    with suppress(ValueError):
        if 0 < (number := float(str(value))) <= 100:  # as bytes, a share would be rounded to 0
            percent = 100 * number if number <= 1 else number
            raise InvalidInput(f"{value} needs a unit; use {percent:g}% or {number:g}GiB")
    return UsedMemory(size_bytes=int(plausible.USED_MEMORY.parsed(value)))
