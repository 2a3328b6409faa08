"""Plugin of pytest for other systems than Linux, on which it skips the files that need Linux.

These are not even imported, since many of them would fail at that.
"""

from __future__ import annotations

from pathlib import Path

import pytest

TESTS = Path(__file__).parents[2]

#: Folders whose tests run on all systems.
PORTABLE = ("systems", "cluster/system", "fusion")


class LinuxModule(pytest.Module):
    def collect(self):
        pytest.skip("these tests are written for Linux")


def pytest_pycollect_makemodule(module_path, parent):
    if any(module_path.is_relative_to(TESTS / folder) for folder in PORTABLE):
        return None
    return LinuxModule.from_parent(parent, path=module_path)
