"""Choice of the reader for an export, by its content."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.files.datacenter.reading.text import read_text
from cluster.files.importers.inventory import ImportedInventory
from cluster.files.importers.live_optics.reader import has_inventory, read_live_optics
from cluster.files.importers.proxmox import read_resources
from cluster.files.importers.proxmox_replication import Job
from cluster.files.importers.rvtools.reader import read_folder, read_rvtools
from cluster.files.importers.rvtools.sheets import is_sheet
from cluster.files.importers.tables.archives import (
    archived_files,
    base_name,
    unpacked,
    workbooks_among,
)
from cluster.files.importers.tables.limits import MAX_FILE_BYTES
from cluster.files.importers.tables.workbook import Workbook, is_workbook
from cluster.files.importers.unknown_format import unknown_format
from cluster.files.text_encoding import WrongEncoding, marked_encoding
from fusion.base.names import some_of
from fusion.errors import InvalidInput

#: Beginnings of JSON, after a byte-order mark.
_JSON = ("[", "{")
#: Keys and values of Proxmox VE. They also show in a damaged file, and in its other listings.
_OF_PROXMOX = re.compile(
    r'"(?:vmid|maxmem|maxcpu|plugintype)"\s*:|"(?:id|type)"\s*:\s*"(?:node|qemu|lxc|storage)["/]'
)


def read_inventory(
    source: Path, encoding: str | None, jobs: Sequence[Job] | None
) -> ImportedInventory:
    """Return the content of an export. Raises ``InvalidInput`` and ``OSError``."""
    if source.is_dir():
        return read_folder(source, encoding)
    if is_workbook(source):
        return _read_packed(source, encoding)
    if is_sheet(source.name):
        raise InvalidInput(
            f"{source} is only one of several sheets; specify the folder that contains all the "
            "exported CSV files"
        )
    text = _text(source, encoding)
    if text.lstrip().startswith(_JSON) and _OF_PROXMOX.search(text):
        return read_resources(text, source.name, jobs)
    first = next((line.strip() for line in text.splitlines() if line.strip()), "")
    if first.startswith(_JSON):
        raise unknown_format(source, "it is JSON, but doesn't contain any Proxmox VE resources")
    raise unknown_format(source, f"it starts with {first[:60]!r}" if first else "it is empty")


def _read_packed(source: Path, encoding: str | None) -> ImportedInventory:
    """Return the content of a workbook, or of an archive with a workbook or CSV files."""
    names = archived_files(source)
    if names is not None and not workbooks_among(names):
        if any(is_sheet(base_name(name)) for name in names):
            return _read_archived_folder(source, names, encoding)
        listed = some_of([repr(name[:60]) for name in names]) or "no files"
        raise unknown_format(source, f"it is a zip archive with {listed}, so try unpacking it")
    workbook = Workbook(source)
    if has_inventory(workbook):
        return read_live_optics(workbook, source.name)
    return read_rvtools(workbook, source)


def _read_archived_folder(
    source: Path, names: Sequence[str], encoding: str | None
) -> ImportedInventory:
    sheets = [name for name in names if is_sheet(base_name(name))]
    if len({name.removesuffix(base_name(name)) for name in sheets}) > 1:
        raise InvalidInput(
            f"{source} contains several folders of sheets; unpack it, and specify one"
        )
    with TemporaryDirectory() as temporary:
        # Messages name this folder, and should name the archive instead.
        (folder := Path(temporary, source.name)).mkdir()
        for name, content in zip(sheets, unpacked(source, sheets), strict=True):
            (folder / base_name(name)).write_bytes(content)
        try:
            inventory = read_folder(folder, encoding)
        except InvalidInput as error:
            error.args = (str(error).replace(str(folder), str(source)),)
            raise
    inventory.omitted = [line.replace(str(folder), str(source)) for line in inventory.omitted]
    return inventory


def _text(source: Path, encoding: str | None) -> str:
    try:
        return read_text(source, MAX_FILE_BYTES, encoding, str(source))
    except WrongEncoding:
        raise
    except InvalidInput:
        with source.open("rb") as file:
            if marked_encoding(file.read(4)) or source.stat().st_size > MAX_FILE_BYTES:
                raise
        raise unknown_format(source, "it is neither a workbook nor UTF-8 text") from None
