"""Modules that the page begins with, so that a browser asks for all of them at once."""

from __future__ import annotations

import posixpath
import re
from pathlib import Path

#: Imports at the beginning of a line; those of types are within comments.
_IMPORT = re.compile(r"""^(?:import|export)\b[^;"]*"(\.{1,2}/[^"]+)";""", re.MULTILINE)


def preloads(folder: Path, first: str) -> str:
    """Return links to all modules in ``folder`` that ``first`` needs."""
    found = [first]
    for name in found:  # grows meanwhile
        for path in _IMPORT.findall((folder / name).read_text("utf-8")):
            module = posixpath.normpath(posixpath.join(posixpath.dirname(name), path))
            if module not in found:
                found.append(module)
    return "".join(f'<link rel="modulepreload" href="{name}">\n' for name in found)
