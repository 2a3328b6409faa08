"""Texts of datacenter files and packaged scenarios, by the names that users give."""

from __future__ import annotations

from importlib import resources
from pathlib import Path
from typing import NamedTuple

from cluster.files.datacenter.reading.similar_files import SUFFIXES, hint_for_missing, with_ending
from cluster.files.datacenter.reading.text import read_text
from cluster.files.datacenter.schema.mistakes import DatacenterFileError, did_you_mean
from cluster.system import shell
from cluster.system.file_names import backslash_hint, check_accessible, has_separator
from fusion.base.valid_names import usable
from fusion.errors import InvalidInput

#: Enough for a hundred thousand hosts, each with an entry of its own. Larger files would take very
#: long to check.
MAX_FILE_BYTES = 16 << 20

#: Source of a datacenter that has no file: all its keys are those that ``load`` gets as replaced.
NO_FILE = "<dictionary>"

#: Beginnings of workbooks, in the present form and in that before 2007.
_WORKBOOKS = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"


class Source(NamedTuple):
    """Text with the name that messages use for it. Only a file has a ``folder``."""

    name: str
    text: str
    folder: Path | None

    @property
    def programs_folder(self) -> Path:
        """The folder of the programs that it names. Scenarios have theirs in the package."""
        is_packaged = self.folder is None and self.name != NO_FILE
        return _scenarios_folder() if is_packaged else self.folder or Path()


def scenarios() -> list[str]:
    """Return the names of the packaged scenarios, sorted."""
    return sorted(file.stem for file in _scenarios_folder().iterdir() if file.suffix == ".yaml")


def is_path(source: str, folder: Path = Path()) -> bool:
    """Return whether ``source`` is meant as a file in ``folder``, and not as a packaged name."""
    return (folder / source).is_file() or has_separator(source) or Path(source).suffix in SUFFIXES


def name_of_file(source: str, default: str) -> str:
    """Return a valid name for the file ``source``, or ``default`` if nothing in it is usable."""
    return usable(Path(source).stem) or default


def read_source(source: str, folder: Path = Path()) -> Source:
    """Return a scenario, or a file whose path counts from ``folder``.

    Raises ``DatacenterFileError``.
    """
    if source == NO_FILE:
        return Source(source, "", None)
    path = folder / source
    name = source if folder == Path() else str(path)
    try:
        if is_path(source, folder):
            return Source(name, read_text(path, MAX_FILE_BYTES), path.parent)
    except InvalidInput as error:
        raise DatacenterFileError([f"{name} {_remedy(path, error)}"]) from None
    except OSError as error:
        hint = backslash_hint(source) or hint_for_missing(name, scenarios(), error)
        raise DatacenterFileError([f"{name} cannot be read: {error.strerror}{hint}"]) from error
    return Source(source, _scenario(source, folder), None)


def _remedy(path: Path, mistake: InvalidInput) -> str:
    """Return the rest of a sentence on a file that is no text, such as an export of an estate."""
    with path.open("rb") as file:
        if not file.read(4).startswith(_WORKBOOKS):
            return str(mistake)
    command = shell.join(["fusion", "import", str(path), path.with_suffix(".yaml").name])
    return f"is a workbook; convert it to a datacenter file first: {command}"


def _scenario(name: str, folder: Path) -> str:
    if hint := backslash_hint(name):
        raise DatacenterFileError([f"{name} is neither a file nor a packaged scenario{hint}"])
    if name not in scenarios():
        try:
            check_accessible(folder / name)
        except InvalidInput as error:
            raise DatacenterFileError([str(error)]) from None
        file = with_ending(str(folder / name)) if name else None
        hint = (
            f"did you mean {file.name}?" if file else did_you_mean(name, scenarios(), "available")
        )
        raise DatacenterFileError(
            [
                f"{name!r} is neither a file nor a packaged scenario; {hint} (file names must end "
                "in .yaml)"
            ]
        )
    return (_scenarios_folder() / f"{name}.yaml").read_text(encoding="utf-8")


def _scenarios_folder() -> Path:
    return Path(str(resources.files("cluster.files.scenarios")))
