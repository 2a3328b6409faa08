"""Helpers for the values of a file that is written from specifications."""

from __future__ import annotations

import math
from enum import Enum
from typing import Any

from cluster.files.datacenter.designs.trees import Tree
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.yaml_text import size


def written(kind: type[Entry], /, **values: Any) -> Tree:
    """Return an entry of ``kind`` without the ``values`` that are unset, unlimited or default.

    A key that ends in ``_bytes`` is written as a size, and loses that ending.
    """
    entry: Tree = {}
    for name, given in values.items():
        key = name.removesuffix("_bytes")
        value = given.value if isinstance(given, Enum) else given
        value = list(value) if isinstance(value, tuple) else value
        if value not in (None, "", [], {}, math.inf, getattr(kind, key, None)):
            entry[key] = value if key == name else size(given)
    return entry


def percent(share: float) -> str:
    return f"{100 * share:.12g}%"
