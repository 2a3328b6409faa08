"""Time that moves, copies and merges need for the data of volumes, which has no blocks to send.

All copies that read from the same source share one rate in equal parts.
"""

from __future__ import annotations

import math
from collections import Counter
from dataclasses import dataclass

from fusion.spec import Datacenter, VolumeSpec
from fusion.units import MIB

#: Rate without the key ``storage.move_rate``. Real moves usually reach 200 to 800 MB/s.
USUAL_MOVE_BYTES_S = 400.0 * MIB

#: Time without an answer of an array after which a copy is given up, in leases.
PATIENCE_LEASES = 3

#: Kinds of the events with which a move, or any other operation, begins to copy such data.
COPYING, DUPLICATING = "volume.migrate.copying", "volume.copying"
ANY_COPYING = (COPYING, DUPLICATING)

#: Share of a volume that real platforms time as data if its datastore has no ``used``.
ASSUMED_SHARE = 0.5

#: Kind of the event on a copy that is timed like that.
ASSUMED_DATA = "volume.data-assumed"


def timed_bytes(volume: VolumeSpec, data_bytes: int) -> int:
    """Return the size that a copy of a volume with that much known data is timed with."""
    return min(data_bytes + volume.assumed_bytes, volume.size_bytes)


def move_bytes_s(datacenter: Datacenter) -> float:
    """Return the rate of ``storage.move_rate``, or else the usual one."""
    return datacenter.move_bytes_s or USUAL_MOVE_BYTES_S


@dataclass(slots=True, eq=False)
class DataCopy:
    """Data of one volume that has yet to be read from ``source``, an array or a host's disks."""

    source: str
    left_bytes: float
    #: Whether it makes no progress, as while an array is down.
    is_stalled: bool = False


class DataCopies:
    """The copies under way. Call ``advance`` before each change, and at the end of each copy."""

    def __init__(self, bytes_s: float) -> None:
        self.bytes_s = bytes_s
        self.copies: list[DataCopy] = []
        self._counted_s = 0.0

    def advance(self, now_s: float) -> None:
        lasted_s, self._counted_s = now_s - self._counted_s, now_s
        for copy, bytes_s in self._rates().items():
            copy.left_bytes = max(copy.left_bytes - bytes_s * lasted_s, 0.0)

    def ends_s(self, copy: DataCopy) -> float:
        """Return the instant at which ``copy`` ends if the rates stay; infinite in a stall."""
        if not copy.left_bytes:
            return self._counted_s
        bytes_s = self._rates().get(copy)
        return self._counted_s + copy.left_bytes / bytes_s if bytes_s else math.inf

    def _rates(self) -> dict[DataCopy, float]:
        running = [copy for copy in self.copies if copy.left_bytes and not copy.is_stalled]
        readers = Counter(copy.source for copy in running)
        return {copy: self.bytes_s / readers[copy.source] for copy in running}
