"""Descriptions of keys, for editors, the manual and hints.

Python discards the docstrings of attributes, so they cost nothing while files are read. They are
taken from the source here.
"""

from __future__ import annotations

import ast
import inspect
import sys
from collections.abc import Mapping
from functools import cache
from itertools import pairwise

from cluster.files.datacenter.schema.entry import Entry


def descriptions_of(entry: type[Entry]) -> dict[str, str]:
    """Return the docstring of each key of ``entry`` that has one."""
    found: dict[str, str] = {}
    for each in reversed(entry.__mro__):
        own = _docstrings(each.__module__).get(each.__name__, {})
        found |= vars(each).get("key_docstrings", own)
    return found


@cache
def _docstrings(module: str) -> Mapping[str, Mapping[str, str]]:
    """Return the docstrings of attributes by the names of their classes."""
    if module == "builtins":
        return {}
    return {
        each.name: {
            ast.unparse(key.target): " ".join(str(after.value.value).split())
            for key, after in pairwise(each.body)
            if isinstance(key, ast.AnnAssign)
            and isinstance(after, ast.Expr)
            and isinstance(after.value, ast.Constant)
        }
        for each in ast.parse(inspect.getsource(sys.modules[module])).body
        if isinstance(each, ast.ClassDef)
    }
