"""Totals of ports against a dictionary."""

from __future__ import annotations

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.port_totals import COLUMNS, PortTotals, keys_of, ports_of

PORT = st.tuples(st.integers(1, 5), st.integers(0, 11))
ROWS = st.lists(st.tuples(PORT, st.lists(st.integers(0, 9), min_size=COLUMNS, max_size=COLUMNS)))


def columns(rows):  # type: ignore[no-untyped-def]
    vm, vnic = np.array([port for port, _ in rows], np.int64).reshape(-1, 2).T
    return keys_of(vm, vnic), np.array([values for _, values in rows], float).reshape(-1, COLUMNS).T


@given(st.lists(st.tuples(st.booleans(), ROWS)))
def test_totals_are_those_of_each_port(steps) -> None:  # type: ignore[no-untyped-def]
    totals, expected = PortTotals(), {}
    for adds, rows in steps:
        (totals.add if adds else totals.raise_to)(*columns(rows))
        for port, values in rows:
            last = expected.get(port, [0] * COLUMNS)
            pairs = zip(last, values, strict=True)
            expected[port] = [sum(pair) if adds else max(pair) for pair in pairs]
    ports = zip(*(each.tolist() for each in ports_of(totals.keys)), strict=True)
    assert dict(zip(ports, totals.values.T.tolist(), strict=True)) == expected
    assert (np.diff(totals.keys) > 0).all()
    keys = keys_of(np.array([1, 9]), np.array([0, 9]))
    assert totals.of(keys).T.tolist() == [expected.get((1, 0), [0] * COLUMNS), [0] * COLUMNS]
    assert totals.has(keys).tolist() == [(1, 0) in expected, False]


def test_only_wanted_ports_are_kept() -> None:
    totals = PortTotals()
    totals.add(np.array([16, 32, 48]), np.arange(3.0) * np.ones((COLUMNS, 1)))
    totals.keep(np.array([True, False, True]))
    assert totals.keys.tolist() == [16, 48]
    assert totals.of(np.array([32, 48]))[0].tolist() == [0.0, 2.0]
