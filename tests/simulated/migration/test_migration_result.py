"""A migration has one result: in its record, its rounds and its event."""

from __future__ import annotations

import pytest

from cluster import Datacenter
from fusion.units import format_duration, format_size


def migrated(dc, **settings):
    dc.vms["web-01"].migrate(**settings)
    return dc.migrations[-1]


@pytest.mark.parametrize("compression", ["none", "lz4", "zstd"])
def test_the_rounds_add_up_to_the_result_that_the_event_reports(compression):
    with Datacenter.simulate("migration") as dc:
        migration = migrated(dc, compression=compression)
        (event,) = [each.message for each in dc.events if each.kind == "vm.migrate"]
    result, rounds = migration.result, migration.rounds
    assert [each.is_paused for each in rounds] == [False] * (result.rounds - 1) + [True]
    assert sum(each.zero_bytes for each in rounds) == result.zero_bytes > 0
    assert sum(each.wire_bytes for each in rounds) == result.wire_bytes
    took_s = rounds[0].began_s + sum(each.duration_s for each in rounds)
    assert took_s == pytest.approx(result.duration_s)
    assert f"{format_duration(result.downtime_s)} of downtime" in event
    assert f"{format_size(result.zero_bytes)} of zero pages" in event
    assert (result.compression_ratio is None) == (compression == "none")


def test_an_emptier_guest_does_not_flatter_the_codec():
    results = []
    for used in ("256MiB", "3GiB"):
        hosts = [{"name": "h{}", "count": 2, "cores": 8, "memory": "64GiB"}]
        vm = {"name": "web-01", "vcpus": 1, "memory": "4GiB", "memory_used": used}
        with Datacenter.simulate({"hosts": hosts, "vms": [vm]}) as dc:
            results.append(migrated(dc).result)
    empty, full = results
    assert empty.zero_bytes > 3 * full.zero_bytes
    assert empty.compression_ratio == pytest.approx(full.compression_ratio, rel=0.1)


def test_a_cancelled_migration_has_rounds_but_no_result():
    with Datacenter.simulate("migration") as dc:
        task = dc.vms["web-01"].migrate(wait=False)
        dc.wait_until(lambda: dc.migrations[-1].rounds)
        assert dc.migrations[-1].rounds[-1].duration_s is None
        task.cancel()
        dc.wait_until(lambda: dc.migrations[-1].ended_s)
        migration = dc.migrations[-1]
    assert migration.result is None
    assert [(each.is_paused, each.duration_s > 0) for each in migration.rounds] == [(False, True)]
