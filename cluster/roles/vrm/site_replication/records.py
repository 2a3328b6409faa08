"""Records of the copies of groups, in the store."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.rpc.v1 import copies_pb2 as pb
from fusion.errors import NotFound


class CopyLog:
    """Groups by name. Snapshots with the content of copies last as long as their records."""

    def __init__(self, core: Core, snapshots: VmSnapshots) -> None:
        self._store = core.store
        self._snapshots = snapshots
        #: One operation on a group at a time.
        self.turns = defaultdict[str, asyncio.Lock](asyncio.Lock)
        self._groups = {
            name: pb.StoredGroup.FromString(record)
            for name, record in core.store.read("SELECT name, record FROM group_copies")
        }

    def __iter__(self) -> Iterator[str]:
        return iter(list(self._groups))

    def group(self, name: str) -> pb.StoredGroup:
        """Return the record of a group, which may be new. ``put`` stores changes of it."""
        return self._groups.setdefault(name, pb.StoredGroup())

    def put(self, name: str) -> None:
        """Store the record of a group, and delete the snapshots that it no longer has."""
        record = self.group(name).SerializeToString()
        with self._store.transaction():
            self._store.write("REPLACE INTO group_copies VALUES (?, ?)", (name, record))
            self.tidy(name)

    def tidy(self, name: str) -> None:
        """Delete the snapshots for copies of a group that have no record."""
        user, log = user_of(name), self._snapshots.log
        kept = {vm.snapshot for copy in self.group(name).copies for vm in copy.vms}
        for number in log.references.images(user):
            snapshot = log.get(number)
            if snapshot is None:  # its VM was deleted
                log.references.remove(number, user)
            elif number not in kept:
                self._snapshots.release(snapshot, user)

    def tidy_all(self) -> None:
        """Delete what a restart of the VRM has left without a record."""
        for name in self:
            self.tidy(name)

    def forget(self, name: str) -> None:
        """Delete the record of a group, with its snapshots."""
        self._groups.pop(name, None)
        with self._store.transaction():
            self._store.write("DELETE FROM group_copies WHERE name = ?", (name,))
            self.tidy(name)
            self._groups.pop(name, None)


def user_of(group: str) -> ImageUser:
    """Return the user of the snapshots for copies of a group."""
    return ImageUser("copy", group)


def newest(record: pb.StoredGroup) -> pb.StoredCopy:
    """Return the newest complete copy. Raises ``NotFound``."""
    for copy in reversed(record.copies):
        if copy.complete:
            return copy
    raise NotFound("there is no complete copy yet")
