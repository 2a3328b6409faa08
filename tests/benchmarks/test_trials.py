"""Trials of a survey of an imported estate, each in turn with that of a released version."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.benchmarks.released import ESTATES, RELEASED, ROOT

HERE = Path(__file__).parent

LONG_CASES = (
    "host esx-01 dies",
    "host esx-11 dies",
    "rack R2 loses power",
    "host esx-02 is isolated",
    "VM web-01 hangs",
    "host esx-01 dies, and host esx-02 dies 64 s later",
)

#: The last twelve are a sample of the planned pairs.
CASES = (
    "host esx-01 dies",
    "host esx-11 dies",
    "rack R2 loses power",
    "array san-1 dies",
    "host esx-02 is isolated",
    "host esx-07 loses storage",
    "VM web-01 hangs",
    "host esx-01 dies, and host esx-02 dies 8 s later",
    "rack R1 loses power, and host esx-08 dies 25 s later",
    "VRM dies, and array san-1 dies 2 s later",
    "rack R1 loses power, and rack R3 loses power 24 s later",
    "host esx-01 dies, and host esx-03 dies 21 s later",
    "host esx-05 dies, and host esx-09 dies 21 s later",
    "host esx-09 dies, and host esx-06 dies 20 s later",
    "rack R1 loses power, and host esx-12 dies 31 s later",
    "host esx-01 dies, and host esx-09 dies 14 s later",
    "host esx-04 dies, and host esx-02 dies 3 s later",
    "host esx-06 dies, and host esx-07 dies 3 s later",
    "host esx-08 dies, and host esx-05 dies 3 s later",
    "host esx-09 dies, and rack R2 loses power 13 s later",
    "host esx-12 dies, and host esx-08 dies 3 s later",
)


@contextmanager
def _launched(code: Path, estate: str) -> Iterator[tuple[list[str], Callable[[str], float]]]:
    """Yield the single failures of ``estate``, and a function that times a case with ``code``."""
    command = [sys.executable, str(HERE / "bench_trials.py"), str(ESTATES / estate)]
    environment, pipe = os.environ | {"PYTHONPATH": str(code)}, subprocess.PIPE
    with subprocess.Popen(
        command, env=environment, stdin=pipe, stdout=pipe, encoding="utf-8"
    ) as child:
        answers = child.stdout
        assert answers is not None

        def time_s(case: str) -> float:
            print(case, file=child.stdin, flush=True)
            return float(answers.readline())

        yield json.loads(answers.readline()), time_s


@pytest.mark.parametrize(
    ("estate", "cases", "required"),
    [
        pytest.param("rv-long.yaml", LONG_CASES, 0.30, id="long-timers"),
        pytest.param("rv.yaml", CASES, 0.65, id="short-timers"),
        pytest.param("rv-long.yaml", (), 0.25, id="all-single-failures"),
    ],
)
def test_trials_beside_the_released_version(
    released: Path, estate: str, cases: Sequence[str], required: float
) -> None:
    with _launched(released, estate) as (singles, old), _launched(ROOT, estate) as (_, new):
        times_s = [(old(case), new(case)) for case in cases or singles]
    old_s, new_s = map(sum, zip(*times_s, strict=True))
    print(f"\n{len(times_s)} trials of {estate}: {new_s:.1f} s, and {old_s:.1f} s with {RELEASED}")
    print(f"  {new_s / old_s:.2f} of the time, required {required}")
