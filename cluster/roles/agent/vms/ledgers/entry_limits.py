"""Entries of clients on volumes with limits: they count towards these, and go before the load."""

from __future__ import annotations

import math
from collections.abc import Sequence

from cluster.roles.agent.vms.ledgers.memory import LedgerMemory
from cluster.runtime.clock import Clock
from fusion.settings.disk_loads import NO_QOS
from fusion.storage.entry_limits import EntryPace, Written, cost_s
from fusion.vms.guest.ledger import LedgerBlock

#: Host, number of the VM, and index of the volume.
_Key = tuple[str, int, int]


class EntryLimits:
    """Paces of the ledgers on volumes with limits; others have none, and never wait."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._paces: dict[str, dict[_Key, EntryPace]] = {}  # by array
        self._asked_s: dict[str, float] = {}  # last call of ``rates``, by array

    @staticmethod
    def applies(memory: LedgerMemory) -> bool:
        """Return whether the volume of a ledger limits writes."""
        qos = memory.volume.qos
        return qos is not NO_QOS and cost_s(qos, 1) > 0.0

    def free_s(self, memory: LedgerMemory) -> float:
        """Return the instant from which the next entry may be written."""
        pace = self._paces.get(memory.volume.array, {}).get(_key(memory)) if self._paces else None
        return -math.inf if pace is None else pace.free_s(memory.volume.qos)

    def backlog_s(self, memory: LedgerMemory) -> float:
        """Return about the time that the limits need for the pending entries."""
        pending = memory.ledger.pending
        if not pending:
            return 0.0
        return len(pending) * cost_s(memory.volume.qos, next(iter(pending.values())).size_bytes)

    def admit(
        self, memory: LedgerMemory, blocks: Sequence[LedgerBlock], *, all_: bool
    ) -> Sequence[LedgerBlock]:
        """Count and return the first of ``blocks`` that may be written now, or ``all_``."""
        now_s, array = self._clock.now(), memory.volume.array
        paces = self._paces.setdefault(array, {})
        pace = paces.get(_key(memory))
        if pace is None:
            pace = paces[_key(memory)] = EntryPace(self._asked_s.get(array, now_s))
        sizes = (block.size_bytes for block in blocks)
        return blocks[: pace.admit(memory.volume.qos, sizes, now_s, all_=all_)]

    def rates(self, array: str) -> list[tuple[str, int, int, Written]]:
        """Return the entries per second on ``array`` since the last call, each after its key."""
        now_s = self._asked_s[array] = self._clock.now()
        paces, found = self._paces.get(array, {}), []
        for key, pace in list(paces.items()):
            written = pace.take_rate(now_s)
            if written.writes:
                found.append((*key, written))
            elif pace.idle(now_s):
                del paces[key]
        return found


def _key(memory: LedgerMemory) -> _Key:
    return memory.copy.host, memory.copy.vm, memory.index
