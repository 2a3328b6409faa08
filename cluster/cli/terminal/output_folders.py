"""Folders that commands write their results to."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path

from cluster.api.writable_places import check_folder
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.result_files import deliver_verdict
from cluster.files.output_files import claim


def claim_folder(folder: Path | None, option: str, patterns: Collection[str]) -> None:
    """Create ``folder``, if given. Raises ``FusionError`` unless the command may write all files
    that fit ``patterns`` there.
    """
    if folder is not None:
        check_folder(folder, option)
        claim(folder, patterns, note_copies)


def note_copies(text: str) -> None:
    """Print a note about kept copies; a closed pipe must not end the command with exit code 0."""
    deliver_verdict(ExitCode.DONE, lambda: output.note(text))
