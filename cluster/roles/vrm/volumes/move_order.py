"""Orders to move a volume, as their tasks keep them."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, replace

from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.volume_log import FoundVolume
from fusion.base.reasons import LackOfRoom, is_lack_of_room
from fusion.base.volume_id import VolumeId
from fusion.spec import VolumeSpec


@dataclass(frozen=True, slots=True)
class MoveOrder:
    """A move.

    The content goes to the new place by the number ``content``, and a VM has the volume there by
    the next one. ``snapshot`` is that of an original on another array, if no guest writes to it.

    A running VM has ``epoch`` on ``host``. The array ``home`` decides whether it gets
    ``epoch_moved``, at which the volume is at the new place, or the next one, at which it stays.
    """

    volume: str
    array: str  # where the original is
    to_array: str
    datastore: str
    content: int
    snapshot: int = 0
    committed: bool = False
    failure: str = ""  # reason for which it is undone
    cancelled: bool = False
    host: str = ""
    incarnation: int = 0
    home: str = ""
    epoch: int = 0
    epoch_moved: int = 0
    to_host: str = ""  # of a local datastore
    data_left_bytes: int = 0  # size of its data, until all of that is copied
    has_room: bool = False  # the copy of that data has begun, after a check of the target

    @staticmethod
    def of(task: Task) -> MoveOrder:
        fields = json.loads(task.mode.partition(" ")[2])
        if fields.pop("lacks_room", False):
            fields["failure"] = LackOfRoom(fields["failure"])
        return MoveOrder(**fields)

    def packed(self) -> str:
        """Return the order as text, for ``of``."""
        optional = "to_host", "data_left_bytes", "has_room"
        fields = {name: it for name, it in asdict(self).items() if it or name not in optional}
        if is_lack_of_room(self.failure):
            fields["lacks_room"] = True
        return f"{self.volume} {json.dumps(fields)}"

    @property
    def volume_id(self) -> VolumeId:
        found = VolumeId.parse(self.volume)
        assert found is not None
        return found

    @property
    def name(self) -> str:
        """Its name in requests to the host."""
        return f"move-{self.content}"

    @property
    def last(self) -> int:
        return self.content + 1

    @property
    def epoch_back(self) -> int:
        return self.epoch_moved + 1

    @property
    def across(self) -> bool:
        """Whether the volume changes its array."""
        return self.array != self.to_array

    @property
    def decided(self) -> bool:
        """Whether only the original or the copy is left to be deleted."""
        return self.committed or bool(self.failure)

    @property
    def leftover_array(self) -> str:
        """Array of the original or the copy, whichever is deleted after the decision."""
        return self.array if self.committed else self.to_array

    def placed(self, found: FoundVolume, attachment: int) -> VolumeSpec:
        """Return the specification of the volume on the other array."""
        return replace(
            found.spec,
            id=found.id,
            index=found.index,
            array=self.to_array,
            datastore=self.datastore,
            host=self.to_host,
            attachment=attachment,
        )
