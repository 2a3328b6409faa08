"""Names of files that a system takes for another file, or for a device.

The usual file systems of Windows and macOS ignore case, and so does a drive of Windows in WSL.
"""

from __future__ import annotations

import errno
import os
import re
import sys
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path, PureWindowsPath

from cluster.system.features import system_title
from fusion.errors import InvalidInput, Refused

#: Names that are devices on Windows, in any folder and with any ending.
_DEVICE = re.compile(r"(con|prn|aux|nul|com[1-9]|lpt[1-9])(\..*)?", re.IGNORECASE)

#: Characters that no name has on Windows. After a colon, NTFS would write a hidden stream.
_FORBIDDEN = re.compile(r'[<>:"|?*]')

#: What YAML makes of a backslash and some letters in double quotes, as in "old\estate.yaml".
_ESCAPED = re.compile(r"[\a\b\t\n\v\f\r\x1b\x85\u2028\u2029]")


def has_separator(written: str) -> bool:
    """Return whether a user has written a path, and not a bare name."""
    return "/" in written or os.sep in written


def backslash_hint(written: str) -> str:
    """Return the end of a sentence about a path that wasn't found, if backslashes explain that."""
    if _ESCAPED.search(written):
        return "; a backslash in double quotes starts an escape, so use forward slashes (/)"
    if "\\" not in written or sys.platform == "win32":
        return ""
    if PureWindowsPath(written).drive:
        return "; this is a Windows path, so use a relative one with forward slashes (/)"
    return "; use forward slashes instead of backslashes: " + written.replace("\\", "/")


def check_accessible(path: Path) -> None:
    """Raise ``InvalidInput`` if the system refuses to say whether ``path`` exists.

    Call it before you report a path as missing: ``Path.exists`` is also false if access is denied.
    """
    try:
        path.stat()
    except OSError as error:
        if error.errno in (errno.EACCES, errno.EPERM, errno.ENAMETOOLONG):
            raise InvalidInput(f"{path} cannot be read: {error.strerror}") from error
    except ValueError:  # a null character, which no file name has
        pass


def written_from(folder: Path, path: Path) -> str:
    """Return ``path`` for a file in ``folder`` to refer to, in the form that all systems read."""
    with suppress(ValueError):  # no relative path leads to another drive of Windows
        path = Path(os.path.relpath(path, folder))
    return path.as_posix()


def check_output_path(path: Path) -> None:
    """Raise ``InvalidInput`` unless this system can have a file or a folder at ``path``."""
    names = path.parts[1:] if path.anchor else path.parts
    for name in names:
        if name != ".." and (problem := _problem_of(name)):
            raise InvalidInput(f"{path} can't be written because {problem}; choose another name")


def check_file_names(folder: Path, owners: Iterable[tuple[str, str]]) -> None:
    """Raise ``Refused`` unless each name leads to a file of its own in ``folder``, or below it.

    ``owners`` has each name after its owner as messages call that, such as ``array san``.
    """
    first: dict[str, tuple[str, str]] = {}
    for owner, name in owners:
        if problem := _problem_of(name):
            raise Refused(f"can't create files for {owner} because {problem}; choose another name")
        other, other_name = first.setdefault(name.lower(), (owner, name))
        if other_name != name and _ignores_case(folder):
            raise Refused(
                f"{owner} and {other} would share files because this file system is "
                "case-insensitive; choose names that differ by more than case"
            )


def check_folder_name(folder: Path, kind: str) -> None:
    """Raise ``Refused`` unless the name of ``folder``, that of a ``kind`` of thing, is its own."""
    names = [folder.name]
    with suppress(OSError):  # it is the first one
        names += [each.name for each in folder.parent.iterdir()]
    alike = [name for name in names if name.lower() == folder.name.lower()]
    check_file_names(folder.parent, [(f"{kind} {name}", name) for name in alike])


def _problem_of(name: str) -> str:
    if sys.platform == "win32":
        if device := _DEVICE.fullmatch(name):
            return f"{device[1]} is a device on {system_title()}"
        if forbidden := _FORBIDDEN.search(name):
            return f"{system_title()} doesn't allow {forbidden[0]} in a name"
        if name.endswith("."):
            return f"{system_title()} drops trailing dots from names"
    return ""


def _ignores_case(folder: Path) -> bool:
    """Return whether ``folder``, which need not exist yet, ignores the case of names."""
    if sys.platform != "linux":
        return True
    existing = next(each for each in (folder, *folder.absolute().parents) if each.is_dir())
    with suppress(OSError), tempfile.NamedTemporaryFile(prefix=".case-", dir=existing) as trial:
        return (existing / Path(trial.name).name.upper()).exists()
    return False
