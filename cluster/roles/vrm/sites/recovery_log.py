"""Records of recoveries: starts of groups that this site has taken over, and tests of that."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.roles.vrm.core import Core
from cluster.rpc.v1.recoveries_pb2 import Recovery
from fusion.availability.sites import RecoveryKind
from fusion.base.names import some_of

#: Records that are kept.
KEPT = 200


class RecoveryLog:
    """The last recoveries, the oldest first."""

    def __init__(self, core: Core) -> None:
        self._core = core
        rows = core.store.read("SELECT record FROM site_recoveries ORDER BY number")
        self._records = [Recovery.FromString(record) for (record,) in rows]

    def __iter__(self) -> Iterator[Recovery]:
        return iter(self._records)

    def last(self, group: str, *, test: bool = False) -> Recovery | None:
        """Return the last recovery of a group, or its last ``test``."""
        ours = (each for each in reversed(self._records) if each.group == group)
        return next((each for each in ours if (each.kind == RecoveryKind.TEST) == test), None)

    def under_way(self, group: str, *, test: bool = False) -> Recovery | None:
        """Return the recovery of a group that has not ended, or such a ``test``."""
        last = self.last(group, test=test)
        return last if last is not None and last.ended_s < 0 else None

    def open(
        self,
        group: str,
        kind: RecoveryKind,
        seat: int,
        *,
        began_s: float,
        copy_s: float,
        copy_every_s: float = 0.0,
    ) -> Recovery:
        """Record a new recovery, which ends any earlier one of the group."""
        before = self.under_way(group, test=kind is RecoveryKind.TEST)
        with self._core.store.transaction():
            if before is not None:
                self.end(before, "the group was taken over again")
            recovery = Recovery(
                number=self._core.store.raise_counter("recovery"),
                group=group,
                kind=kind,
                seat=seat,
                began_s=began_s,
                served_s=self._core.clock.now(),
                copy_s=copy_s,
                copy_every_s=copy_every_s,
                ended_s=-1.0,
            )
            self._records.append(recovery)
            self.put(recovery)
            for old in [each for each in self._records[:-KEPT] if each.ended_s >= 0]:
                self._records.remove(old)
                self._core.store.write(
                    "DELETE FROM site_recoveries WHERE number = ?", (old.number,)
                )
        return recovery

    def put(self, recovery: Recovery) -> None:
        """Store a changed record."""
        row = recovery.number, recovery.SerializeToString()
        self._core.store.write("REPLACE INTO site_recoveries VALUES (?, ?)", row)

    def end(self, recovery: Recovery, problem: str = "") -> None:
        """Record the end of a recovery; without a ``problem``, all of its VMs answer."""
        if recovery.ended_s < 0:
            recovery.ended_s, recovery.problem = self._core.clock.now(), problem
            self.put(recovery)


def described(recovery: Recovery) -> str:
    """Return the steps of a recovery whose VMs have all answered, as a clause."""
    steps = [
        f"{some_of(step.vms)} after {step.answered_s - recovery.began_s:.0f} s"
        for step in recovery.steps
    ]
    return f"responses came from {', then '.join(steps)}" if steps else "no VMs need to run"
