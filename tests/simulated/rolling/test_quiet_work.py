"""The time of ``--work`` is quiet time."""

import pytest

from tests.support.availability.cold_starts import estate, simulate, vm

ROLL = {"at": 5, "do": "host maintenance roll h1 --work 10m"}


def rolled(folder, faults=(), **keys):
    file = estate("none", vm("app", 2))
    return simulate(
        folder, file, faults, 720, orders=[ROLL], expectations=["orders_s <= 1h"], **keys
    ).run


def test_work_is_skipped_and_takes_as_long_as_in_an_exact_run(tmp_path):
    skipping, exact = rolled(tmp_path), rolled(tmp_path, exact=True)
    assert sum(to_s - from_s for from_s, to_s in skipping.left_out.skips if to_s < 620) > 480
    assert skipping.outcomes["orders_s"] == pytest.approx(exact.outcomes["orders_s"], abs=1)


def test_a_failure_during_the_work_still_stops_the_roll(tmp_path):
    (order,) = rolled(tmp_path, [{"kind": "host_crash", "at": 300, "targets": "h3"}]).orders
    assert order.outcome == "failed"
    assert 300 < order.ended_s < 320
