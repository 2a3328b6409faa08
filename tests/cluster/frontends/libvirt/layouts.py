"""Hypothesis strategies for values of the protocol's layouts."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

from hypothesis import strategies as st
from hypothesis.strategies import SearchStrategy

from cluster.frontends.libvirt.protocol import procedures
from cluster.frontends.libvirt.protocol.xdr import Parameter

_RECORDS = dict(line.split(maxsplit=1) for line in procedures._TABLE["records"])


def _whole(bits: int, signed: bool) -> SearchStrategy[int]:
    least = -(1 << (bits - 1)) if signed else 0
    return st.integers(least, least + (1 << bits) - 1)


_TEXT = st.text(max_size=9)
_DOUBLE = st.floats(allow_nan=False)
_BASIC: dict[str, SearchStrategy[Any]] = {
    "int": _whole(32, True),
    "uint": _whole(32, False),
    "hyper": _whole(64, True),
    "uhyper": _whole(64, False),
    "double": _DOUBLE,
    "string": _TEXT,
    "opaque": st.binary(max_size=9),
    "uuid": st.binary(min_size=16, max_size=16),
    "chars": st.text("abc0", max_size=9),
}
_BASIC["parameter"] = st.one_of(
    st.builds(Parameter, _TEXT, st.just(kind), values)
    for kind, values in (
        *((name, _BASIC[name]) for name in ("int", "uint", "hyper", "uhyper", "double", "string")),
        ("bool", st.integers(0, 1)),
    )
)


#: Values to prefer for a type.
Known = Mapping[str, SearchStrategy[Any]]


def values_of(kind: str, known: Known = MappingProxyType({})) -> SearchStrategy[Any]:
    """Return values of a type such as ``domain[]``."""
    if kind in known:
        return known[kind]
    if kind in _BASIC:
        return _BASIC[kind]
    if kind in _RECORDS:
        return record_of(_RECORDS[kind], known)
    if kind.endswith("?"):
        return st.none() | values_of(kind[:-1], known)
    element, _, size = kind[:-1].partition("[")
    if not size:
        return st.lists(values_of(element, known), max_size=3)
    return st.tuples(*[values_of(element, known)] * int(size))


def record_of(fields: str, known: Known = MappingProxyType({})) -> SearchStrategy[tuple[Any, ...]]:
    return st.tuples(*(values_of(field.partition(":")[2], known) for field in fields.split()))


def lines() -> list[tuple[str, str, str]]:
    """Return name, arguments and results of each procedure and event."""
    found = []
    for line in procedures._TABLE["procedures"] + procedures._TABLE["events"]:
        called, _, returned = line.partition("->")
        _, name, *arguments = called.split()
        found.append((name, " ".join(arguments), returned.strip()))
    return found
