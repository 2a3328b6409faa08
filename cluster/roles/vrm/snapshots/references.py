"""References to snapshots, by everything that reads one as its image."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.tasks import Task
from fusion.base.names import some_of
from fusion.vms.states import vm_id


class ImageUser(NamedTuple):
    """User of snapshots, stored as text such as ``vm 17``.

    Its kind is ``vm`` for a clone, which is named by its number, or ``template``, ``task``,
    ``export``, or ``copy`` for a group that is copied to another datacenter.
    """

    kind: str
    name: str

    @staticmethod
    def of_vm(number: int) -> ImageUser:
        return ImageUser("vm", str(number))

    @staticmethod
    def of_task(task: Task) -> ImageUser:
        return ImageUser("task", task.id)

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


class ImageReferences:
    """Users of snapshots: clones, templates and tasks.

    A reference is stored before anything is requested from an array, and removed once the arrays
    have confirmed that the user is gone. A snapshot that has one is not deleted. Changes belong
    into a transaction with the check that allows them.
    """

    def __init__(self, core: Core) -> None:
        self._store = core.store
        self._vms = core.inventory.vms
        self._users: dict[int, dict[ImageUser, None]] = {}  # by number of the snapshot
        self._images: dict[ImageUser, dict[int, None]] = {}
        for snapshot, user in core.store.read(
            "SELECT snapshot, user FROM image_references ORDER BY rowid"
        ):
            self._keep(snapshot, ImageUser(*user.split(" ", 1)))

    def __bool__(self) -> bool:
        return bool(self._users)

    def all(self) -> Mapping[int, Sequence[ImageUser]]:
        """Return the users of each snapshot that has any, by its number."""
        return {snapshot: tuple(users) for snapshot, users in self._users.items()}

    def users(self, snapshot: int) -> Sequence[ImageUser]:
        """Return the users of a snapshot, the oldest first."""
        return tuple(self._users.get(snapshot, ()))

    def images(self, user: ImageUser) -> Sequence[int]:
        """Return the snapshots that ``user`` refers to, the oldest reference first."""
        return tuple(self._images.get(user, ()))

    def described(self, *snapshots: int, but: str = "") -> str:
        """Return the users of ``snapshots`` in words, except those of the kind ``but``."""
        users = dict.fromkeys(user for snapshot in snapshots for user in self.users(snapshot))
        return some_of([self._title_of(user) for user in users if user.kind != but])

    def _title_of(self, user: ImageUser) -> str:
        if user.kind != "vm":
            return str(user)
        vm = self._vms.get(int(user.name))
        if vm is None:
            return f"VM {vm_id(int(user.name))}, whose volumes are being deleted"
        return f"VM {vm.title}"

    def add(self, snapshot: int, user: ImageUser) -> None:
        self._keep(snapshot, user)
        self._store.write(
            "INSERT OR IGNORE INTO image_references VALUES (?, ?)", (snapshot, str(user))
        )

    def remove(self, snapshot: int, user: ImageUser) -> None:
        users, images = self._users.get(snapshot, {}), self._images.get(user, {})
        users.pop(user, None)
        images.pop(snapshot, None)
        if not users:
            self._users.pop(snapshot, None)
        if not images:
            self._images.pop(user, None)
        self._store.write(
            "DELETE FROM image_references WHERE snapshot = ? AND user = ?", (snapshot, str(user))
        )

    def _keep(self, snapshot: int, user: ImageUser) -> None:
        self._users.setdefault(snapshot, {})[user] = None
        self._images.setdefault(user, {})[snapshot] = None
