"""Commands as a gate in CI: several files, one summary, and reports that are never out of date.

A CI server reads whichever report it finds, also after a command was refused or killed. So
``stale_reports`` makes the report red before anything else happens, and only a ``result`` replaces
it. ``selection`` finds the files in folders, and ``batch`` checks them one after another.
"""

from __future__ import annotations

from collections.abc import Sequence


def names_reports(arguments: Sequence[str]) -> bool:
    """Return whether a command line has reports. Others start faster without these modules."""
    return any(word.startswith(("--junit", "--report")) for word in arguments)
