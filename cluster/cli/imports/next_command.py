"""The command that an import suggests at its end."""

from __future__ import annotations

import os
from pathlib import Path

from cluster.files.output_files import STANDARD_OUTPUT
from cluster.system import shell

#: Stands in commands for a file that went to standard output.
_SAVED = Path("estate.yaml")


def survey_command(file: Path) -> str:
    """Return the command that tries the main failures, and writes its page beside ``file``."""
    file = _saved(file)
    folder = file.with_name(f"{file.stem}-survey")
    return shell.join(
        ["fusion", "chaos", "survey", _word(file), "--quick", "--report", _word(folder)]
    )


def command_on(file: Path, name: str) -> str:
    """Return the command ``name`` with ``file`` as its only argument."""
    return shell.join(["fusion", name, _word(_saved(file))])


def next_sentence(file: Path, command: str, cost: str = "") -> str:
    """Return the last line of an import, with ``command``, and any ``cost`` as a shell comment."""
    text = f"{command}  # {cost}" if cost else command
    if str(file) == STANDARD_OUTPUT:
        return f"next, after saving the output as {_SAVED}: {text}"
    return f"next: {text}"


def _saved(file: Path) -> Path:
    return _SAVED if str(file) == STANDARD_OUTPUT else file


def _word(path: Path) -> str:
    """Return ``path`` so that no command takes it for an option."""
    return f"{os.curdir}{os.sep}{path}" if str(path).startswith("-") else str(path)
