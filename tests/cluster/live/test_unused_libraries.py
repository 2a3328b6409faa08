"""Modules that processes of roles do not import at their start, but can import later."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from cluster.live.unused_libraries import exclude_libraries

ROOT = str(Path(__file__).parents[3])

PROCESS = """
import importlib
missing = []
for name in ("pydantic", "rich"):
    try:
        importlib.import_module(name)
    except ImportError:
        missing.append(name)
from cluster.live.unused_libraries import allow_libraries
allow_libraries()
import rich
print(*missing, rich.print.__name__)
"""


def test_processes_start_without_it_and_find_it_once_it_is_let_in(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("PYTHONPATH", ROOT)
    exclude_libraries()
    exclude_libraries()  # a launcher may start Ray more than once
    assert os.environ["PYTHONPATH"].split(os.pathsep)[1:] == [ROOT]
    command = [sys.executable, "-c", PROCESS]
    said = subprocess.run(command, capture_output=True, text=True, check=False)
    assert said.stdout.split() == ["pydantic", "rich", "print"], said.stderr
