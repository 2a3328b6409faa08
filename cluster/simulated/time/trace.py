"""Trace of a run: all its events in one digest and, on request, line by line."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from struct import Struct

from cluster.runtime.hooks import Event

#: Encoding of an instant for the digest; to format its digits would take longer than the rest.
_instant = Struct("<d").pack


class Trace:
    """The digest of a run: equal digests mean the same events at the same instants."""

    def __init__(self) -> None:
        self._hash = hashlib.blake2b(digest_size=16)
        #: Add these bytes to the digest, such as the content of a message of a call already noted.
        self.fold: Callable[[bytes], None] = self._hash.update
        self.entries = 0
        #: Called with every line.
        self.noted = Event[[str]]()

    def note(self, now_s: float, what: str, payload: bytes = b"") -> None:
        """Record event ``what`` at ``now_s``; ``payload`` enters the digest only."""
        self._hash.update(_instant(now_s) + what.encode() + payload)
        self.entries += 1
        if self.noted:
            self.noted(f"{now_s!r} {what}")

    @property
    def digest(self) -> str:
        """Digest of all entries so far, in hexadecimal."""
        return self._hash.hexdigest()
