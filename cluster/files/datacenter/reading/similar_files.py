"""Files that were probably meant by a name that is none."""

from __future__ import annotations

import errno
from collections.abc import Sequence
from pathlib import Path

from fusion.base.names import closest

SUFFIXES = (".yaml", ".yml")


def with_ending(name: str) -> Path | None:
    """Return the existing file that is called ``name`` and an ending."""
    candidates = [Path(f"{name}{suffix}") for suffix in SUFFIXES]
    return next((each for each in candidates if each.is_file()), None)


def similar_file(path: Path) -> Path | None:
    """Return the YAML file in the folder of ``path`` whose name is closest to it."""
    try:
        files = sorted(each for each in path.parent.iterdir() if each.suffix in SUFFIXES)
    except OSError:
        return None
    by_stem = {each.stem: each.name for each in files}
    close = closest(path.stem, by_stem)
    return path.with_name(by_stem[close]) if close else None


def hint_for_missing(source: str, packaged: Sequence[str], error: OSError) -> str:
    """Return the end of a sentence about ``source``, which could not be opened; often empty."""
    path = Path(source)
    if error.errno == errno.EINVAL and "*" in source:
        return "; Windows shells don't expand *, so specify each file, or their folder"
    if not isinstance(error, FileNotFoundError):
        return ""
    if path.name == source and path.stem in packaged:
        return f"; {path.stem} is packaged, so you can get a copy with 'fusion example {path.stem}'"
    close = similar_file(path)
    return f"; did you mean {close}?" if close is not None else ""
