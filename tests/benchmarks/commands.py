"""Processor time and wall time of whole commands."""

import os
import resource
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

from tests.benchmarks.places import ROOT


class Cost(NamedTuple):
    processor_s: float
    wall_s: float
    output: str


def children_s():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Commands:
    """Runs programs of this environment in ``folder``, which also gets their bytecode and home."""

    def __init__(self, folder):
        self.folder = folder
        self.variables = os.environ | {
            "FUSION_HOME": str(folder / "home"),
            "PYTHONDONTWRITEBYTECODE": "",
            "PYTHONPYCACHEPREFIX": str(folder / "compiled"),
        }

    def run(self, line, *, folder=None, exit_code=0):
        program, *words = line.split()
        before_s = children_s()
        began_s = time.perf_counter()
        ended = subprocess.run(
            [Path(sys.executable).parent / program, *words],
            cwd=folder or self.folder,
            env=self.variables | {"PYTHONPATH": str(ROOT)},
            capture_output=True,
            text=True,
            check=False,
        )
        wall_s = time.perf_counter() - began_s
        assert ended.returncode == exit_code, ended.stderr
        return Cost(children_s() - before_s, wall_s, ended.stdout)


def in_pairs(one, other, pairs=3):
    """Call two functions in turn; return the median of each, and that of their ratios.

    The first pair does not count, since it compiles the code and fills the caches.
    """
    _, *found = [(one(), other()) for _ in range(1 + pairs)]
    ones, others = zip(*found, strict=True)
    return median(ones), median(others), median(first / second for first, second in found)
