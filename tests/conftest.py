"""Options of the whole suite."""

import gc
import os
import sys
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

pytest_plugins = [
    "tests.support.plugins.collector_failures",
    "tests.support.plugins.demo_timers",
    "tests.support.plugins.launch_world",
    "tests.support.plugins.seeded_tests",
    "tests.support.suites.default_run",
    "tests.support.suites.notes",
    "tests.support.suites.night",
    "tests.support.suites.selection",
]
if sys.platform == "linux":
    pytest_plugins += ["tests.support.suites.recording", "tests.support.plugins.time_limits"]
else:
    pytest_plugins += ["tests.support.systems.portable"]

# What is compiled is kept, wherever that is switched off: else each worker, and each of the many
# processes that tests start, would compile everything anew.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # as the console script has it
# The import of readline sets this for child processes, whose output would then be 80 columns wide.
os.environ.pop("COLUMNS", None)
os.unsetenv("COLUMNS")

# Few examples every time, many with --hypothesis-profile=thorough. Whatever is slow is so because
# the machine is busy: no deadlines. Name the parent profile: if CI is set, Hypothesis would use one
# that ignores --hypothesis-seed.
_PATIENT = settings(
    settings.get_profile("default"), deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("fast", _PATIENT, max_examples=20)
settings.register_profile("thorough", _PATIENT, max_examples=1000)
settings.load_profile("fast")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--benchmarks", action="store_true", help="run tests/benchmarks, which print figures"
    )


def pytest_collection_finish() -> None:
    """What was loaded and collected stays: to look for garbage in it each time takes long."""
    gc.collect()
    gc.freeze()


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    is_benchmark = collection_path.is_relative_to(Path(__file__).with_name("benchmarks"))
    if is_benchmark and not config.getoption("--benchmarks"):
        return True
    return None
