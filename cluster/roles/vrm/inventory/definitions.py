"""Texts in which clients defined VMs, such as the XML of libvirt's clients."""

from __future__ import annotations

from itertools import count

from cluster.roles.vrm.tasks.store import VrmStore
from fusion.errors import InvalidInput
from fusion.units import format_size

MOST_BYTES = 64 << 10


def check_definition(text: str) -> None:
    """Raise ``InvalidInput`` if ``text`` is too long."""
    size_bytes = len(text.encode())
    if size_bytes > MOST_BYTES:
        raise InvalidInput(
            f"definition: {size_bytes} bytes is over the limit of {format_size(MOST_BYTES)}; "
            "shorten it"
        )


class VmDefinitions:
    """Definitions by number of the VM; only the store has the texts, since they are long."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        self._revisions = dict.fromkeys(
            (number for (number,) in store.read("SELECT vm_number FROM definitions")), 0
        )
        self._changes = count(1)

    def revision(self, vm_number: int) -> int | None:
        """Return a number that changes with the text; ``None`` without one."""
        return self._revisions.get(vm_number)

    def text(self, vm_number: int) -> str:
        """Return the text, empty if there is none."""
        if vm_number not in self._revisions:
            return ""
        statement = "SELECT text FROM definitions WHERE vm_number = ?"
        ((text,),) = self._store.read(statement, (vm_number,))
        return str(text)

    def save(self, vm_number: int, text: str) -> None:
        """Replace the text; an empty one removes it."""
        if text:
            self._store.write("REPLACE INTO definitions VALUES (?, ?)", (vm_number, text))
            self._revisions[vm_number] = next(self._changes)
        elif self._revisions.pop(vm_number, None) is not None:
            self._store.write("DELETE FROM definitions WHERE vm_number = ?", (vm_number,))
