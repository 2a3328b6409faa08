"""Nodes that could compute something else are told apart."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace

import pytest

from cluster.tools.ray_campaigns.code_version import code_version

OWN = code_version()


@pytest.mark.parametrize(
    ("other", "difference"),
    [
        (OWN, ""),
        (
            replace(OWN, versions={**OWN.versions, "numpy": "1.0"}, files=""),
            "it has a different version of the emulator: numpy 1.0 instead of "
            + OWN.versions["numpy"],
        ),
        (
            replace(OWN, files=""),
            "it has a different version of the emulator: some of its files differ",
        ),
    ],
)
def test_differences(other: object, difference: str) -> None:
    assert OWN.difference(other) == difference


def test_another_process_has_the_same_version() -> None:
    code = "from cluster.tools.ray_campaigns.code_version import code_version as v; print(v())"
    run = subprocess.run(
        [sys.executable, "-c", code],
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path), "PYTHONHASHSEED": "7"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert run.stdout.strip() == str(OWN)
