"""Orders by which ``DATA``, the folder of a program, follows the first volume of its VM."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from fusion.base.valid_names import similar_name


class DataStep(StrEnum):
    """Steps of snapshots, restores and clones. Each can be repeated."""

    EXPECT = "expect"  # the next pause of the guest is that of the snapshot
    TAKE = "take"  # ends when the snapshot has its copy
    DROP = "drop"
    PREPARE = "prepare"  # copies the snapshot, while the VM can still stay as it is
    GIVE_UP = "give-up"  # undoes PREPARE
    RESTORE = "restore"  # kills the processes, and replaces the folder
    CLONE = "clone"  # for all clones, or for none


@dataclass(frozen=True, slots=True)
class DataOrder:
    """Step about a ``snapshot`` of the VM with the ``number``; no effect if that has no program.

    ``clones`` are the numbers and names of new VMs.
    """

    step: DataStep
    number: int
    vm: str
    snapshot: int
    clones: tuple[tuple[int, str], ...] = ()


class NotWithProgram(StrEnum):
    """Refused operations. Most would separate ``DATA`` from its volume."""

    SHARE = "it cannot have a shared volume: programs do not see volumes"
    SITE = "it can't be copied to another site: its DATA would be left behind"
    EXPORT = "it can't be exported: the export wouldn't include its DATA"
    DETACH = "its first volume can't be detached: its DATA belongs to that volume"
    COPY = (
        "its first volume can't be copied or snapshotted on its own, because that wouldn't "
        "include its DATA; take a snapshot of the VM, or clone it"
    )
    UPDATE = "linked clones can't switch to or from its image; create a new template"
    DISK_TIMEOUT = "it can't have a disk timeout: the program's own timeouts apply"
    BOOT_NEEDS = "it can't have boot_needs: the program waits for its own dependencies"

    def about(self, vm: str) -> str:
        return f"VM {vm} has a real program, so {self}"


def format_invalid_guest_name(vm: str) -> str:
    """Return the sentence that refuses a name beyond ASCII for a VM with a real program."""
    return (
        f"{vm!r} is not a valid name for a VM with a real program, because it is also used as the "
        f"hostname; use ASCII letters, for example {similar_name(vm)}"
    )
