"""Paths of the programs of the system. Unlike ``tools``, this can be imported on any system."""

from __future__ import annotations

import shutil


def find_tool(name: str) -> str | None:
    """Return the path of a program such as ``ip``, which users often lack in their PATH."""
    return shutil.which(name) or shutil.which(name, path="/usr/sbin:/sbin:/usr/bin:/bin")
