"""Plugin of pytest that gives files without ``platform`` the demo timers, also in child processes.

Most tests are about something else than the length of a boot, and would only wait longer. A test
that is marked ``real_defaults`` gets what users get.
"""

import os
import sys
from pathlib import Path

import pytest

from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.settings.platforms import DEFAULT_PLATFORM, NO_PLATFORM

_SITE = str(Path(__file__).with_name("demo_timers_site"))

#: Folders whose tests all count as marked: they follow the manual, or files of users.
_REAL = ("manual", "released", "systems", "simulated/generated")


def set_default_platform(platform):
    DatacenterFile.platform = platform
    own = [_SITE] if platform == NO_PLATFORM else []
    others = [it for it in os.environ.pop("PYTHONPATH", "").split(os.pathsep) if it and it != _SITE]
    if own or others:
        os.environ["PYTHONPATH"] = os.pathsep.join([*others, *own])
    sys.path[:] = [*(it for it in sys.path if it != _SITE), *own]


def pytest_sessionstart():
    set_default_platform(NO_PLATFORM)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    """Set the default before any fixture of ``item`` loads a file."""
    tests = Path(__file__).parents[2]
    is_in_real_folder = any(item.path.is_relative_to(tests / folder) for folder in _REAL)
    is_real = is_in_real_folder or item.get_closest_marker("real_defaults")
    set_default_platform(DEFAULT_PLATFORM if is_real else NO_PLATFORM)
    return (yield)
