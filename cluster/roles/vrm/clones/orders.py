"""Orders to make clones, as they are stored with their tasks."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task

#: Epochs of a new VM: its volumes are made at the first, and a late request to make them is refused
#: from the second on. If the order is undone, the third bars both.
MADE, SEALED, BARRED = 1, 2, 3


@dataclass(frozen=True, slots=True)
class CloneOrder:
    """An order. Its task keeps it as the ``mode``, for a restart of the VRM.

    The clones have consecutive numbers from ``first``. ``snapshot`` is their image; it is 0 until
    that is complete. With ``memory``, they begin hibernated, and their guests go on from the image.
    The clones are ``complete`` when all of their volumes exist.
    """

    source: int  # number of the VM
    first: int
    count: int
    linked: bool
    start: bool
    memory: bool = False
    datastore: str = ""
    host: str = ""  # the only one on which they may start
    snapshot: int = 0
    complete: bool = False
    cancelled: bool = False
    is_test: bool = False  # as in ``CloneSettings``

    @property
    def links_one(self) -> bool:
        """Return whether only the first disk reads the image, and the others begin empty.

        A guest that goes on needs all of its disks.
        """
        return self.linked and not self.memory

    @staticmethod
    def of(task: Task) -> CloneOrder:
        return CloneOrder(**json.loads(task.mode))

    def packed(self) -> str:
        """Return the order as text, for ``of``."""
        return json.dumps(asdict(self))

    def clones(self, inventory: Inventory) -> list[Vm]:
        """Return the VMs of the order that exist."""
        numbers = range(self.first, self.first + self.count)
        return [inventory.vms[number] for number in numbers if number in inventory.vms]
