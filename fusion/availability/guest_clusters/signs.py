"""Signs of life on the volume of a guest cluster, and the silences between them.

The volume begins with one block for the signs of each member. The entries of clients follow.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import NamedTuple

from fusion.availability.guest_clusters.spec import MOST_MEMBERS, SIGN_S

SIGN_BYTES = 512

#: Offset of the first entry.
LOG_OFFSET = MOST_MEMBERS * SIGN_BYTES

#: Time between two reads of the signs.
POLL_S = 0.5


class Sign(NamedTuple):
    """Sign of life of a member; ``epoch`` and ``order`` make it differ from all earlier ones.

    Other members find its ``host`` there, so that they need no VRM.
    """

    name: str
    vm: int
    host: str
    epoch: int
    order: int
    takeovers: int  # of the guest cluster so far

    def encoded(self) -> bytes:
        return json.dumps(self, ensure_ascii=False).encode()

    @staticmethod
    def decoded(data: bytes) -> Sign | None:
        """Return the sign in a block; ``None`` if something else was written there."""
        try:
            name, vm, host, epoch, order, takeovers = json.loads(data)
            return Sign(str(name), int(vm), str(host), int(epoch), int(order), int(takeovers))
        except ValueError, TypeError:
            return None


class Silences:
    """Time for which the volume could be read without a new sign, by the number of each VM.

    After a failed read, counting begins anew and ``grace_s`` late: the array may have been away,
    and then the others need that long to renew their leases.
    """

    def __init__(self, grace_s: float) -> None:
        self._grace_s = grace_s
        self._read_s: float | None = None
        self._interrupted = False
        self._signs: dict[int, Sign | None] = {}
        self._silent_s: dict[int, float] = {}

    def of(self, vm: int) -> float:
        return self._silent_s.get(vm, 0.0)

    def note_read(self, signs: Mapping[int, Sign | None], now_s: float) -> None:
        """Note the signs of the VMs to be watched; all others are forgotten."""
        # A reader that stood still, or waited for the array, has not seen the time in between.
        passed_s = 0.0 if self._read_s is None else min(now_s - self._read_s, SIGN_S)
        silent_s = {}
        for vm, sign in signs.items():
            if self._interrupted:
                silent_s[vm] = -self._grace_s
            elif vm in self._signs and sign == self._signs[vm]:
                silent_s[vm] = self._silent_s[vm] + passed_s
            else:
                silent_s[vm] = 0.0
        self._signs, self._silent_s = dict(signs), silent_s
        self._read_s, self._interrupted = now_s, False

    def note_failure(self) -> None:
        """Note that the volume could not be read."""
        self._interrupted = True
        self._silent_s = {}

    def packed(self) -> list[tuple[int, Sign | None, float]]:
        """Return the state without instants, which mean nothing on another host."""
        return [(vm, self._signs[vm], silent_s) for vm, silent_s in self._silent_s.items()]

    def restore(self, packed: list[tuple[int, Sign | None, float]]) -> None:
        self._signs = {vm: sign and Sign(*sign) for vm, sign, _ in packed}
        self._silent_s = {vm: silent_s for vm, _, silent_s in packed}
