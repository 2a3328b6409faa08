"""Comparison of the emulators on two machines, which have to compute the same."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from cluster.simulated.runs.provenance import code_hash, library_versions


@dataclass(frozen=True, slots=True)
class CodeVersion:
    """Code on which results depend: two checkouts of one version can differ in their ``files``.

    ``rounding`` has the last digits of some results of NumPy, which chooses its code by the
    processor.
    """

    files: str
    versions: Mapping[str, str]
    rounding: str

    def difference(self, other: CodeVersion) -> str:
        """Return why ``other`` may compute something else, or "" if it does not."""
        found = [
            f"{name} {other.versions.get(name)} instead of {version}"
            for name, version in self.versions.items()
            if other.versions.get(name) != version
        ]
        if not found and other.files != self.files:
            found = ["some of its files differ"]
        if found:
            return f"it has a different version of the emulator: {', '.join(found)}"
        return "its CPU rounds numbers differently" if other.rounding != self.rounding else ""


def code_version() -> CodeVersion:
    """Return the version of the code that this process imports."""
    return CodeVersion(code_hash(), library_versions(), _rounding())


def _rounding() -> str:
    values = np.linspace(0.001, 40.0, 1000)
    found = [
        *(function(values) for function in (np.sin, np.exp, np.log, np.sqrt)),
        values**1.37,
        np.array([values[:count].sum() for count in range(1, 100)]),
        np.array([values[:count] @ values[-count:] for count in range(1, 100)]),
        values[:900].reshape(30, 30) @ values[100:].reshape(30, 30),
    ]
    return hashlib.sha256(b"".join(each.tobytes() for each in found)).hexdigest()
