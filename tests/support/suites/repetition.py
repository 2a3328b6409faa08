"""The committed list of the live tests that may run once more after a failure."""

from __future__ import annotations

import tomllib
from collections.abc import Iterable
from pathlib import Path

from tests.support.suites.times import function_of

FILE = "tests/repeatable.toml"


def read(root: Path) -> dict[str, str]:
    """Return the reason of each listed file or test function."""
    return tomllib.loads((root / FILE).read_text(encoding="utf-8"))


def repeatable(failed: Iterable[str], listed: Iterable[str]) -> list[str]:
    """Return those of the ``failed`` cases that are listed, or whose function or file is."""
    names = set(listed)
    cases = (case for case in failed if "::" in case)  # not a file that cannot be collected
    return [it for it in cases if names & {it, function_of(it), it.partition("::")[0]}]
