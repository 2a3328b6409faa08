"""Identities of volumes."""

from __future__ import annotations

import re
from typing import NamedTuple

_FORM = re.compile(r"vol-(\d{8,10})(?:-([1-9]\d{0,8}))?", re.ASCII)


class VolumeId(NamedTuple):
    """Identity of a volume, which never changes.

    It is the number of the VM with which the volume was created, and its place among the volumes of
    that VM. A volume that was created alone has a number that no VM gets, and place 0.
    """

    number: int
    place: int = 0

    def __str__(self) -> str:
        return f"vol-{self.number:08d}" + (f"-{self.place}" if self.place else "")

    @classmethod
    def parse(cls, text: str) -> VolumeId | None:
        """Return the identity in ``text``, or ``None`` if it is not one."""
        match = _FORM.fullmatch(text)
        return cls(int(match[1]), int(match[2] or 0)) if match else None
