"""Reports of hosts that reclaim memory, and freezes of guests whose pages cannot be read back."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import DatedNotices
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from fusion.arrays import Bools
from fusion.fleet.frames import MemoryUse
from fusion.fleet.view import FleetView
from fusion.hosts.memory.places import Mechanism

#: Kind of the event, and the text at the start and at the end of each mechanism.
_NEWS = {
    Mechanism.SHARING: (
        "host.memory",
        "is sharing zero pages because its memory is overcommitted",
        "stopped sharing zero pages",
    ),
    Mechanism.BALLOONING: (
        "host.memory",
        "is reclaiming memory that guests don't need (ballooning)",
        "stopped ballooning and returned all reclaimed memory to its guests",
    ),
    Mechanism.SWAPPING: (
        "host.swapping",
        "is swapping because ballooning didn't free enough memory; VMs that need the swapped "
        "pages will be slower",
        "stopped swapping",
    ),
}


class MemoryReclaim:
    """Follows the overcommitted hosts of a process."""

    def __init__(self, host_group: HostGroup, copies: VmCopies, notices: DatedNotices) -> None:
        self._host_group = host_group
        self._copies = copies
        self._notices = notices
        self._followed: Bools | None = None  # mechanisms of the hosts that reclaim now
        self._active = np.zeros((len(Mechanism), len(host_group.specs)), dtype=np.bool_)
        self._silent: dict[str, None] = {}  # arrays that do not answer
        if host_group.overcommits:
            host_group.viewed.follow(self._follow)

    def _follow(self, view: FleetView) -> None:
        """Report each mechanism that has started or ended since the last view."""
        use = self._host_group.memory_use
        if use is None or use.reclaim.active is self._followed:
            return
        before, self._active = self._active, np.zeros_like(self._active)
        self._active[:, use.host_row] = self._followed = use.reclaim.active
        for mechanism, host_row in np.argwhere(before != self._active).tolist():
            if not view.hosts.on[host_row]:
                continue
            active = bool(self._active[mechanism, host_row])
            kind, start, end = _NEWS[Mechanism(mechanism)]
            severe = active and mechanism == Mechanism.SWAPPING
            self._notices.add_about_host(
                kind, view.hosts.names[host_row], start if active else end, severe=severe
            )

    def note_silence(self, array: str) -> None:
        """Freeze the guests that need swapped pages from ``array``, which does not answer."""
        use = self._host_group.memory_use
        if use is not None:
            self._silent[array] = None
            why = f"pages it needs are swapped out, and {array} is not returning them"
            self._copies.freeze(self._waiting(use, array), FreezeCause.MEMORY, lambda _: why)

    def note_answer(self, array: str) -> None:
        """Let the guests go on whose pages ``array`` returns again."""
        if array not in self._silent:
            return
        del self._silent[array]
        again = [copy for copy in self._copies.frozen() if _home(copy) == array]
        self._copies.unfreeze(again, FreezeCause.MEMORY, f"{array} is returning its swapped pages")

    def _waiting(self, use: MemoryUse, array: str) -> list[VmCopy]:
        names: Callable[[int], str] = self._host_group.view.hosts.names.__getitem__
        rows = np.flatnonzero(use.slowdown.reads_s > 0)
        hosts = use.host_row[use.guests.host[rows]].tolist()
        found = [
            self._copies.get(names(host_row), vm)
            for host_row, vm in zip(hosts, use.vm_number[rows].tolist(), strict=True)
        ]
        return [copy for copy in found if copy is not None and _home(copy) == array]


def _home(copy: VmCopy) -> str:
    """Return the array that has the swapped pages of a VM: that of its first volume."""
    return copy.volumes[0].array if copy.volumes else ""
