"""Work of Dom0 beside switching, on the hosts of a process."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import numpy as np

from fusion.arrays import Floats, Ints, sums
from fusion.settings.disk_devices import CORES_PER_BYTE_S

#: Smaller changes of the work for disks, in cores or as a share, are left out.
LEAST_CHANGE = 0.01


class Dom0Work:
    """Account of the processors of Dom0: of each host, and of each user such as a migration.

    Switching has its own part of it in ``BulkTraffic``. When a Dom0 is full, everything there slows
    down in proportion.
    """

    def __init__(
        self,
        hosts: Mapping[str, int],
        cores: Floats,
        set_other_work: Callable[[Floats], None],
        pace: Callable[[], Floats],
    ) -> None:
        """``hosts`` are their rows in ``cores`` and in the other arrays."""
        self._hosts = hosts
        self._cores = cores
        self._set_other_work = set_other_work
        self._pace = pace
        self._used = np.zeros(len(cores))
        self._disks = np.zeros(len(cores))
        self._users: dict[tuple[str, object], float] = {}

    @property
    def compression_cores(self) -> Floats:
        """Cores that the users need on each host ``[H]``; all of them compress memory."""
        return self._used

    def counts(self, host: str) -> bool:
        """Return whether a host has a Dom0 with an account. Without one, VMs do its work."""
        return bool(self._cores[self._hosts[host]])

    def use(self, host: str, user: object, cores: float) -> None:
        """Set the cores that a user needs for work at full speed, until set to 0."""
        before = self._users.pop((host, user), 0.0)
        if cores:
            self._users[host, user] = cores
        if cores != before:
            row = self._hosts[host]
            self._used[row] = sum(each for (at, _), each in self._users.items() if at == host)
            self._set_other_work(self._used + self._disks)

    def serve_disks(self, host_row: Ints, bytes_s: Floats) -> None:
        """Set the bytes per second that guests read and write through split drivers, or as many
        as cause the same work; VMs are on ``host_row`` ``[N]``.
        """
        cores = sums(host_row, bytes_s, len(self._cores)) * CORES_PER_BYTE_S
        cores[self._cores == 0] = 0.0
        if not np.allclose(cores, self._disks, rtol=LEAST_CHANGE, atol=LEAST_CHANGE):
            self._disks = cores
            self._set_other_work(self._used + self._disks)

    def pace(self, host: str) -> float:
        """Return the speed of all work of Dom0 on a host, from 0 to 1."""
        return float(self._pace()[self._hosts[host]])
