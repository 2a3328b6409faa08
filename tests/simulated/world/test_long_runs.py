"""Runs that outlast what the VRM and the gateway keep: their figures are whole all the same."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.roles.vrm.inventory import history
from cluster.roles.vrm.tasks import events, tasks
from cluster.simulated.runs import run as runs
from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.run import RunRequest, run
from cluster.tools.chaos.observation import observer
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import ClientSpec
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.experiments.fault_following import following
from tests.support.worlds.short_retention import shorten_retention


def keep_few_records(monkeypatch: pytest.MonkeyPatch, records: int) -> None:
    shorten_retention(monkeypatch)
    monkeypatch.setattr(history, "KEPT", records)
    monkeypatch.setattr(tasks, "KEPT", 40)
    monkeypatch.setattr(events, "KEPT", 25)
    monkeypatch.setattr(events, "_TRIM_EVERY", 1)
    monkeypatch.setattr(runs, "READ_RECORDS_S", 1.0)
    monkeypatch.setattr(observer, "READ_RECORDS_S", 1.0)


def test_a_run_counts_all_requests_failovers_and_migrations(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    crashes = [Fault(FaultKind.HOST_CRASH, 12.0 + 35 * k, 5.0, (f"cna-0{k + 1}",)) for k in (0, 1)]
    datacenter = replace(
        stored([disk_vm(f"web-{k}") for k in range(4)]), clients=(ClientSpec("shop", "web-0"),)
    )
    request = RunRequest(datacenter, 290.0, 1.0, changes=tuple(map(AddedFault, crashes)))
    whole = run(request)
    keep_few_records(monkeypatch, 2)
    found = run(request)
    assert whole.availability is not None
    assert len(whole.availability.failover_s) > 2 < whole.clusters[0].migrations.migrations
    assert (found.violations, found.failure) == ((), None)
    assert found.availability == whole.availability
    assert [each.migrations for each in found.clusters] == [e.migrations for e in whole.clusters]


def test_an_experiment_has_all_its_records(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    crashes = [
        f"{{kind: host_crash, targets: [{host}], at: {at_s}s, lasts: 15s}}"
        for host, at_s in (("h1", 2), ("h2", 30))
    ]
    loaded = following(tmp_path, crashes, clients=False)
    whole = run_in_new_world(loaded, faulted=True).run
    keep_few_records(monkeypatch, 1)
    found = run_in_new_world(loaded, faulted=True).run
    assert len(found.recoveries) == len(whole.recoveries) > 1
    assert len(found.events) == len(whole.events)
    assert found.outcomes == pytest.approx(whole.outcomes, abs=0.01)
