"""VMs as files."""

from __future__ import annotations

import time
from os import PathLike

from cluster.api import values
from cluster.api.handles.records import Record, Records
from cluster.api.handles.vm_life_cycle import VmHandle
from cluster.api.operations.export_import import Renaming, export_row, export_vm
from cluster.files.output_files import STANDARD_OUTPUT, whole_file
from fusion.errors import InvalidInput

__all__ = ["Export", "ExportedDisk", "Renaming"]


class ExportedDisk(Record):
    """A disk's content in an export."""

    blocks: int
    stored_bytes: int


class Export(Record):
    """A file that contains an exported VM."""

    file: str
    #: Name of the VM.
    vm: str
    #: ID of the task that wrote it.
    task: str
    memory: bool
    size_bytes: int
    disks: Records[ExportedDisk]


class ExportableVm(VmHandle):
    """Part of ``Vm``."""

    def export(
        self, file: str | PathLike[str], *, memory: bool = False, force: bool = False
    ) -> Export:
        """Export the VM and its disk contents to a file; the VM keeps running.

        ``memory`` includes the memory of a running or hibernated VM. ``force`` overwrites an
        existing file.
        """
        path = values.path(file, "file")
        if str(path) == STANDARD_OUTPUT:
            raise InvalidInput(
                "file: only the command line can write to standard output; specify a file"
            )
        made_s = time.time()  # noqa: TID251 - the date of the file
        with whole_file(path, force=values.switch(force, "force")) as stream, self._existing():
            facts = self._driver.do(
                lambda it: export_vm(it, self._key, stream, made_s, memory=memory)
            )
        return Export(export_row(path, facts))


COMMANDS = {"vm export": "Vm.export"}
