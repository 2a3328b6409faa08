"""Checks of output folders and files before a command starts, since a run may take hours."""

from __future__ import annotations

import os
from pathlib import Path

from cluster.system.file_names import check_output_path
from fusion.errors import InvalidInput


def check_folder(folder: Path | None, option: str) -> None:
    """Create ``folder``, if given. Raises ``InvalidInput`` where it cannot be written to."""
    if folder is None:
        return
    check_output_path(folder)
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise InvalidInput(
            f"{option}: {folder} cannot be created: {error.strerror}; choose another folder"
        ) from error
    if not os.access(folder, os.W_OK | os.X_OK):
        raise InvalidInput(f"{option}: {folder} is not writable; choose another folder")


def check_file(file: Path | None, option: str) -> None:
    """Create the folder of ``file``, if given. Raises ``InvalidInput`` where the file cannot be
    written.
    """
    if file is None:
        return
    check_output_path(file)
    if file.is_dir():
        raise InvalidInput(f"{option}: {file} is a folder; specify a file")
    check_folder(file.parent, option)
    if file.exists() and not os.access(file, os.W_OK):
        raise InvalidInput(f"{option}: {file} is not writable; choose another file")
