"""Digests of packaged scenarios with random faults, to compare those of two systems.

    python -m tests.support.systems.digests [SCENARIO] > digests.json

writes those of this system. ``FUSION_TEST_DIGESTS`` names that file to the tests on another one.

The C libraries of two systems differ in the last bit of functions such as the sine. And the nodes
of a pair send each other databases, whose unused bytes differ between versions of SQLite. These
runs leave out both, so that any other difference shows.
"""

from __future__ import annotations

import io
import json
import math
import sys
from contextlib import redirect_stdout

import numpy as np

SCENARIOS = ("seeds", "storage-seeds", "vrm-seeds", "everything", "hyperconverged")


def without_last_bits(function):
    def rounded(value, out=None):
        mantissa, exponent = np.frexp(function(value))
        result = np.ldexp(np.rint(mantissa * 2**24), exponent - 24, out)
        return result if isinstance(function, np.ufunc) else float(result)

    return rounded


def round_functions():
    for library, names in ((np, "sin cos exp expm1 log10"), (math, "exp expm1 erfc log log10")):
        for name in names.split():
            setattr(library, name, without_last_bits(getattr(library, name)))


def leave_out_databases():
    from cluster.simulated.time.trace import Trace

    note = Trace.note

    def note_without_database(trace, now_s, what, payload=b""):
        note(trace, now_s, what, b"" if what.endswith("/AddPart") else payload)

    Trace.note = note_without_database


def digest_of(scenario):
    from cluster.cli.main import run

    with redirect_stdout(io.StringIO()) as printed:
        code = run(("sim", scenario, "--for", "4m", "--seed", "7", "--faults", "random", "--json"))
    assert code == 0
    return json.loads(printed.getvalue())["digest"]


if __name__ == "__main__":
    round_functions()
    leave_out_databases()
    print(json.dumps({scenario: digest_of(scenario) for scenario in sys.argv[1:] or SCENARIOS}))
