"""Check whether Ray's head can return after its loss, with its tables."""

from __future__ import annotations

import re
from collections.abc import Mapping

#: First version of Ray that keeps its tables in a folder.
_FIRST_WITH_FOLDER = (2, 57)


def too_old(version: str) -> str:
    """Return why this version of Ray cannot keep its tables in a folder; empty if it can."""
    if tuple(map(int, re.findall(r"\d+", version)[:2])) >= _FIRST_WITH_FOLDER:
        return ""
    needed = ".".join(map(str, _FIRST_WITH_FOLDER))
    return f"Ray {version} is too old to keep its tables in a folder (that needs {needed} or later)"


def note_on_head(version: str, variables: Mapping[str, str]) -> str:
    """Return a note for the operator if a head with these ``variables`` cannot return."""
    if variables.get("RAY_REDIS_ADDRESS"):
        return ""
    reason = too_old(version)
    if not reason and variables.get("RAY_gcs_storage") != "rocksdb":
        reason = "Ray keeps its tables in memory"
    remedy = "see 'fusion docs ray-clusters' for the fix"
    return (
        reason
        and f"the datacenter won't survive losing the Ray head node, because {reason}; {remedy}"
    )
