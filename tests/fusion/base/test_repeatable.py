"""Results don't depend on the code that NumPy and BLAS choose for a CPU."""

import ast
import os
import re
import subprocess
import sys

import numpy as np
import pytest

from fusion.base.repeatable import dot
from tests.test_repository import ROOT, SOURCE

#: NumPy's functions whose last bits, or whose order of equal values, depend on the CPU.
BY_CPU = re.compile(
    r"(np|numpy)\.(exp(2|m1)?|log(2|10|1p|addexp2?)?|(arc)?(sin|cos|tan)[h2]?|(float_)?power|pow"
    r"|cbrt|(geom|log)space|matmul|einsum|inner|(v|vec|tensor)dot|cov|corrcoef|correlate|convolve"
    r"|polyfit|linalg|fft)|.+\.(dot|argpartition)"
)

#: Uses whose results are rounded.
ALLOWED = ("fusion/base/repeatable.py", "fusion/policy/balancing/selection.py: np.linalg")

RESULTS = """
import hashlib
import numpy as np
from fusion.base.repeatable import dot, exp, expm1, log10, power, sin
values = np.linspace(0.001, 40.0, 10_000)
table = values.reshape(100, 100)
found = [function(values) for function in (exp, expm1, log10, sin)]
found += [power(values, 1.37), dot(values, values), dot(table, table), dot(table, table[0])]
print(hashlib.sha256(b"".join(each.tobytes() for each in found)).hexdigest())
"""


def depends_on_cpu(node):
    match node:
        case ast.BinOp(op=ast.MatMult()) | ast.AugAssign(op=ast.MatMult()):
            return True
        case ast.Call(func=ast.Attribute(attr="argsort")):
            return "kind='stable'" not in map(ast.unparse, node.keywords)
        case ast.Attribute(value=ast.Name()) | ast.Attribute(attr="dot" | "argpartition"):
            return bool(BY_CPU.fullmatch(ast.unparse(node)))
    return False


def test_the_source_uses_repeatable_functions_and_stable_sorts():
    uses = [
        f"{path.relative_to(ROOT).as_posix()}: {ast.unparse(node)}"
        for package in SOURCE
        for path in (ROOT / package).rglob("*.py")
        if re.search("numpy| @=? |argsort", text := path.read_text("utf-8"))
        for node in ast.walk(ast.parse(text))
        if depends_on_cpu(node)
    ]
    assert [use for use in uses if not use.startswith(ALLOWED)] == []


def test_a_cpu_without_vector_extensions_gives_the_same_bytes():
    extensions = np.show_config("dicts")["SIMD Extensions"].get("found", [])
    results = {
        subprocess.check_output(
            [sys.executable, "-c", RESULTS], env={**os.environ, "NPY_DISABLE_CPU_FEATURES": off}
        )
        for off in ("", " ".join(extensions))
    }
    assert len(results) == 1


@pytest.mark.parametrize("left", [(3,), (2, 3), (0, 3)])
@pytest.mark.parametrize("right", [(3,), (3, 4)])
def test_dot_is_the_matrix_product(left, right):
    one, other = (np.arange(np.prod(shape)).reshape(shape) for shape in (left, right))
    assert np.array_equal(dot(one, other), one @ other)
