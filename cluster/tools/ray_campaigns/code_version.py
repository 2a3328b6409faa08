"""Comparison of the emulators on two machines, which have to compute the same."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from cluster.simulated.runs.provenance import code_hash, library_versions


@dataclass(frozen=True, slots=True)
class CodeVersion:
    """Code on which results depend: two checkouts of one version can differ in their ``files``."""

    files: str
    versions: Mapping[str, str]

    def difference(self, other: CodeVersion) -> str:
        """Return why ``other`` may compute something else, or "" if it does not."""
        found = [
            f"{name} {other.versions.get(name)} instead of {version}"
            for name, version in self.versions.items()
            if other.versions.get(name) != version
        ]
        if not found and other.files != self.files:
            found = ["some of its files differ"]
        return f"it has a different version of the emulator: {', '.join(found)}" if found else ""


def code_version() -> CodeVersion:
    """Return the version of the code that this process imports."""
    return CodeVersion(code_hash(), library_versions())
