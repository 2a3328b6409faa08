"""A project with a few tests, in which the suites and their plugins are tried out."""

import os
import subprocess
import sys
from pathlib import Path

from tests.support.suites import repetition

ROOT = Path(__file__).parents[3]
PLUGINS = (
    "plugins.seeded_tests",
    "suites.default_run",
    "suites.notes",
    "suites.night",
    "suites.recording",
    "suites.selection",
)
MARKERS = ("live", "gate", "sample", "further", "nightly", "seeds")

#: Each test notes its runs. ``flaky`` fails at the first one.
HEAD = """
import os
import time
from pathlib import Path

import pytest

RAN = Path(os.environ["RAN"])

def note(name):
    with RAN.open("a") as ran:
        print(name, file=ran)

def flaky(name):
    note(name)
    assert RAN.read_text().split().count(name) > 1
"""


class Project:
    def __init__(self, root):
        self.root = root
        self.output = ""
        for folder in ("live", "browser", "systems"):
            (root / "tests" / folder).mkdir(parents=True)
        (root / "pytest.ini").write_text("[pytest]\nmarkers =\n " + "\n ".join(MARKERS))
        (root / repetition.FILE).write_text("")

    def write(self, file, text):
        (self.root / "tests" / file).write_text(HEAD + text)

    def run(self, *arguments, folder=""):
        others = ("pytest_timeout", "xdist.plugin", "_hypothesis_pytestplugin")
        plugins = ",".join([*others, *(f"tests.support.{name}" for name in PLUGINS)])
        return subprocess.run(
            [sys.executable, "-P", "-m", *arguments],
            cwd=self.root / folder,
            env={
                **{name: it for name, it in os.environ.items() if not name.startswith("PYTEST_")},
                "RAN": str(self.root / "ran"),
                "PYTHONPATH": str(ROOT),
                "PYTHONSAFEPATH": "1",
                "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
                "PYTEST_PLUGINS": plugins,
                "PYTEST_XDIST_AUTO_NUM_WORKERS": "1",
            },
            capture_output=True,
            text=True,
            check=False,
        )

    def suite(self, *arguments):
        return self.outcome("tests.support.suites", *arguments)

    def outcome(self, *arguments, folder=""):
        """Return the exit code, and the notes of the tests that ran."""
        (self.root / "ran").write_text("")
        done = self.run(*arguments, folder=folder)
        self.output = done.stdout
        print(done.stdout, done.stderr)
        return done.returncode, (self.root / "ran").read_text().split()

    def text(self, file):
        return (self.root / file).read_text()
