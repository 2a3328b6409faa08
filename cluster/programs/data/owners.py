"""Record of the VMs that have programs, from which a resume knows clones and renamed VMs."""

from __future__ import annotations

import json
import re
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from cluster.programs.guest import Guest
from cluster.programs.init import DATA
from cluster.programs.logs import Entry
from cluster.programs.supervisor import Supervisor
from fusion.settings.programs import ProgramSpec

#: Target within the DATA of any VM and run: links of clones led to the disk of their source.
_OLD_LINK = re.compile(r"/(?:.*/)?(?:run|fusion)-[^/]+/programs/data/[^/]+(.*)")


class Owners:
    """Part that keeps the record. It names only VMs of the file, and no commands."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        #: Guests whose VMs are gone, with their folders.
        self.deleted: set[Guest] = set()
        self._ancestors: dict[str, str] = {}  # of clones: the VMs of the file with their programs
        self._written = ""

    async def start(self) -> None:
        supervisor = self._supervisor
        if supervisor.places.owners.exists():
            record = json.loads(supervisor.places.owners.read_bytes())
            for vm, known in record["vms"].items():
                await self._resume(vm, **known)
            if "folder" in record:  # version 0.2 gave programs the real path of DATA
                self._move_from(record["folder"])
        self.write()
        supervisor.guest_changed.follow(lambda _: self.write())
        supervisor.logged.follow(self._note)

    async def add_clone(self, number: int, vm: str, ancestor: str) -> Guest:
        """Give a new VM the program of a VM of the file, in place of any deleted namesake."""
        spec = self._supervisor.programs.of(ancestor)
        assert spec is not None
        self._supervisor.names[number] = vm
        guest = await self._supervisor.add_guest(replace(spec, vm=vm))
        guest.number = number
        guest.cloned_wall_s = time.monotonic()
        self._ancestors[vm] = ancestor
        self.write()
        return guest

    def ancestor_of(self, guest: Guest) -> str:
        return self._ancestors.get(guest.name, guest.name)

    def write(self) -> None:
        """Write the record if it has changed. On a full disk, a later call does."""
        places, vms = self._supervisor.places, {}
        for guest in self._supervisor.guests.values():
            known = {"number": guest.number, "ancestor": self.ancestor_of(guest)}
            vms[guest.name] = known | {"deleted": guest in self.deleted}
        text = json.dumps({"vms": vms})
        if text != self._written:
            with suppress(OSError):
                draft = places.owners.with_suffix(".new")
                draft.write_text(text, encoding="utf-8")
                draft.replace(places.owners)
                self._written = text

    async def _resume(self, vm: str, number: int, ancestor: str, deleted: bool) -> None:
        supervisor = self._supervisor
        if deleted and vm not in supervisor.guests:
            return
        guest = (
            supervisor.guests[vm] if ancestor == vm else await self.add_clone(number, vm, ancestor)
        )
        guest.number = number
        if deleted:
            self.deleted.add(guest)
        elif number:
            supervisor.names[number] = vm

    def _move_from(self, former: str) -> None:
        places = self._supervisor.places
        for guest in self._supervisor.guests.values():
            for folder in (guest.data, *places.snapshots(guest.number).glob("*")):
                _rewrite_paths(guest.spec, folder, Path(former, "data", guest.name))

    def _note(self, entry: Entry) -> None:
        if entry["kind"] == "deleted":
            self.deleted.add(self._supervisor.guests[entry["vm"]])


def _rewrite_paths(spec: ProgramSpec, folder: Path, old: Path) -> None:
    """Replace the ``old`` path of ``DATA`` in the ``files`` of a program, and in all its links."""
    for name, _ in spec.files:
        file = folder / name
        if file.is_file() and not file.is_symlink() and bytes(old) in (text := file.read_bytes()):
            file.write_bytes(text.replace(bytes(old), DATA.encode()))
    for link in [*filter(Path.is_symlink, folder.rglob("*"))]:
        if found := _OLD_LINK.fullmatch(str(link.readlink())):
            link.unlink()
            link.symlink_to(DATA + found[1])
