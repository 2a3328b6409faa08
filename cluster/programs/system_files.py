"""Files and folders of the system that machines have in another form."""

from __future__ import annotations

import os
import pwd
import re
from collections.abc import Mapping
from pathlib import Path

from cluster.programs.messages import MachineSettings, VmSettings
from cluster.programs.places import ProgramPlaces

#: User and group of programs that root has launched; some refuse to run as root.
_NOT_ROOT = 1000

#: Shared memory ends with its machine, and a cache of names would answer for the real machine.
_EMPTY = ("/dev/shm", "/run/nscd")


class SystemFiles:
    """Names of VMs in /etc/hosts, no other source of names, and an entry for the user.

    ``user`` and ``group`` are those of the supervisor outside its namespace.
    """

    def __init__(self, places: ProgramPlaces, user: int, group: int) -> None:
        self._places = places
        self._user, self._group = user or _NOT_ROOT, group or _NOT_ROOT
        places.etc.mkdir(exist_ok=True)
        places.mount_point.mkdir(exist_ok=True)
        texts = {"hosts": "", "resolv.conf": ""}
        texts["nsswitch.conf"] = re.sub(r"(?m)^hosts:.*", "hosts: files", _text("nsswitch.conf"))
        try:
            pwd.getpwuid(self._user)
        except KeyError:
            home = os.environ.get("HOME", "/")
            entry = f"guest:x:{self._user}:{self._group}::{home}:/bin/sh\n"
            texts["passwd"] = entry + _text("passwd")
        self._names = [name for name in texts if Path("/etc", name).is_file()]
        for name, text in texts.items():
            (places.etc / name).write_text(text, encoding="utf-8")
        self.set_addresses({})

    def set_addresses(self, by_name: Mapping[str, str]) -> None:
        """Let these names resolve in all machines."""
        lines = ["127.0.0.1 localhost", *(f"{at} {name}" for name, at in by_name.items())]
        text = "".join(f"{line}\n" for line in lines).encode()
        # It is mounted, so it cannot be replaced; and programs must never find it empty.
        with (self._places.etc / "hosts").open("r+b") as file:
            file.write(text.ljust(os.fstat(file.fileno()).st_size, b"\n"))

    def settings(self, machine: str, vm: VmSettings | None = None) -> MachineSettings:
        """Return the settings of the first process of a machine."""
        run = self._places.run_folder.resolve()
        return {
            "kind": "start",
            "name": machine,
            "vm": vm,
            "user": self._user,
            "group": self._group,
            "files": [(str(self._places.etc / name), f"/etc/{name}") for name in self._names],
            "empty": [it for it in _EMPTY if Path(it).is_dir() and not run.is_relative_to(it)],
        }


def needed_below_run(folder: str) -> list[str]:
    """Return the folders below /run that VMs keep: that of the file, and those of the user.

    Some systems have their programs or removable disks there.
    """
    named = (folder, *os.get_exec_path(), *(os.environ.get(it, "") for it in ("HOME", "TMPDIR")))
    paths = {each for path in map(Path, filter(None, named)) for each in (path, path.resolve())}
    return sorted(str(it) for it in paths if Path("/run") in it.parents and os.access(it, os.X_OK))


def _text(name: str) -> str:
    file = Path("/etc", name)
    return file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
