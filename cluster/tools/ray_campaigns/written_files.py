"""Files that a run writes on another machine, and that come back with its outcome."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from cluster.files.output_files import reported


class WithFiles(NamedTuple):
    """An outcome with the files of its run, by their paths below its folder."""

    outcome: Any
    files: Mapping[str, bytes]


@dataclass(frozen=True, slots=True)
class CollectedWork:
    """Work whose files are collected in a folder below ``place``, and deleted there."""

    work: Callable[..., Any]
    place: str

    def __call__(self, request: Any) -> WithFiles:
        with TemporaryDirectory(dir=self.place) as name:
            folder = Path(name)
            outcome = self.work(request, folder=folder)
            files = {
                file.relative_to(folder).as_posix(): file.read_bytes()
                for file in sorted(folder.rglob("*"))
                if file.is_file()
            }
        return WithFiles(outcome, files)


def write(files: Mapping[str, bytes], folder: Path) -> None:
    """Write ``files`` below ``folder``. Raises ``Unwritten``."""
    for name, content in files.items():
        file = folder / name
        with reported(file):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
