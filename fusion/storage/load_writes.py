"""Bytes that disk loads write to volumes. They are counted, and have no blocks.

A load is taken to write to another place each time, until it has changed the whole volume. The
bytes go to the newest snapshot of the volume if it has one, and else to the volume itself.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from fusion.storage.datastores import Datastore
from fusion.storage.layers import growth_left_bytes
from fusion.storage.load_sharing import Wanted
from fusion.storage.volumes import Volume, Volumes

#: Renewals without a report after which a guest has stopped writing. A migration can leave a gap of
#: two, since the hosts renew at different instants.
SILENT_RENEWALS = 2.5


@dataclass(slots=True)
class _Writer:
    """Rate at which a volume was written at ``reported_s``. It is counted up to ``counted_s``."""

    counted_s: float
    reported_s: float = -math.inf
    bytes_s: float = 0.0
    data_bytes: int = -1  # of the volume at that report


class LoadWrites:
    """Adds the writes that hosts report every ``renewal_s`` to the volumes of an array."""

    def __init__(self, volumes: Volumes, renewal_s: float) -> None:
        self._volumes = volumes
        self._renewal_s = renewal_s
        self._silent_s = SILENT_RENEWALS * renewal_s
        self._writers: dict[Volume, _Writer] = {}
        self._tidied_s = -math.inf

    def report(self, served: Wanted, now_s: float) -> list[Volume]:
        """Count the loads of one renewal; return the volumes that they have changed."""
        self._forget_silent(now_s)
        counts = served.write_bytes_s > 0.0
        columns = served.vm_number, served.volume, served.write_bytes_s
        written = []
        for vm_number, index, bytes_s in zip(*(it[counts].tolist() for it in columns), strict=True):
            volume = self._volumes.get(vm_number, index)
            if volume is None:
                continue
            last = self._writers.get(volume)
            gap_s = math.inf if last is None else now_s - last.counted_s
            # A guest that begins to write has done so at some time since the previous renewal.
            lasted_s = gap_s if gap_s <= self._silent_s else self._renewal_s / 2
            write_load(volume, round(bytes_s * lasted_s))
            self._writers[volume] = _Writer(now_s, now_s, bytes_s, volume.data_bytes)
            if last is None or last.data_bytes != volume.data_bytes or volume.parent is not None:
                written.append(volume)
        return written

    def count_until(self, volume: Volume, now_s: float) -> None:
        """Count the writes since the last report, which belong before a snapshot of ``now_s``."""
        self._forget_silent(now_s)
        writer = self._writers.setdefault(volume, _Writer(now_s))
        write_load(volume, round(self.bytes_s(volume, now_s) * (now_s - writer.counted_s)))
        writer.counted_s = now_s

    def bytes_s(self, volume: Volume, now_s: float) -> float:
        """Return the rate at which a volume is written."""
        writer = self._writers.get(volume)
        if writer is None or now_s - writer.reported_s > self._silent_s:
            return 0.0
        return writer.bytes_s

    def skip(self, now_s: float, lasting_s: float) -> None:
        """Count time in which the clock of the array stands still, at the present rates."""
        for volume, bytes_s in self._rates(now_s):
            write_load(volume, round(bytes_s * lasting_s))

    def growth_bytes_s(self, now_s: float) -> dict[Datastore, float]:
        """Return the rate at which loads take space, for each datastore on which they do."""
        found = defaultdict[Datastore, float](float)
        for volume, bytes_s in self._rates(now_s):
            if _space_left_bytes(volume):
                found[volume.datastore] += bytes_s
        return found

    def time_until_s(self, shares: Collection[float], now_s: float) -> float:
        """Return the least time in which loads can fill a datastore to one of ``shares``."""
        times_s = (
            (min(share * store.capacity_bytes, store.full_bytes) - store.allocated_bytes) / bytes_s
            for store, bytes_s in self.growth_bytes_s(now_s).items()
            for share in shares
        )
        return min((time_s for time_s in times_s if time_s >= 0.0), default=math.inf)

    def _rates(self, now_s: float) -> Iterator[tuple[Volume, float]]:
        for volume in self._writers:
            bytes_s = self.bytes_s(volume, now_s)
            if bytes_s and self._volumes.known(volume.id) is volume:
                yield volume, bytes_s

    def _forget_silent(self, now_s: float) -> None:
        since_s = now_s - self._silent_s
        if self._tidied_s < since_s:
            self._tidied_s = now_s
            writers = self._writers.items()
            self._writers = {volume: it for volume, it in writers if it.counted_s >= since_s}


def _space_left_bytes(volume: Volume) -> int:
    """Return the space that a load can still take, for a snapshot or for a thin volume."""
    if (left_bytes := growth_left_bytes(volume)) is not None:
        return left_bytes
    return volume.disk.size_bytes - volume.data_bytes if volume.disk.thin else 0


def write_load(volume: Volume, size_bytes: int) -> None:
    """Count written bytes. A snapshot or a thin volume grows by them, as far as there is room."""
    datastore = volume.datastore
    free_bytes = max(datastore.free_bytes, 0)
    wanted_bytes = min(size_bytes, _space_left_bytes(volume))
    growth_bytes = max(min(wanted_bytes, free_bytes), 0)
    if wanted_bytes > 0:
        datastore.lacks_room_for_load = wanted_bytes > free_bytes
    if growth_left_bytes(volume) is None:
        volume.set_data(volume.data_bytes + (growth_bytes if volume.disk.thin else size_bytes))
    else:
        datastore.take(growth_bytes)
        volume.grown_bytes += growth_bytes
    if volume.parent is not None:
        volume.changed_bytes = min(volume.changed_bytes + size_bytes, volume.disk.size_bytes)
