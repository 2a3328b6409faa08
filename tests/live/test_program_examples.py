"""The packaged examples with their real programs.

Each has one short run here. At night, etcd also has five minutes of random faults.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.chaos.file import Loaded, load
from cluster.tools.chaos.random_faults import RandomExperiment, experiment_file_of
from fusion.chaos.experiment.figures import EXIT_CODE
from tests.support.programs.program_experiments import assert_held, run_once

pytestmark = pytest.mark.live

#: Exit code of a member whose older process still exists.
TWICE = 99


def shortened(name: str, *, fault_s: float, lasts_s: float) -> Loaded:
    """Return a packaged experiment with other times, in which only the checks are expected."""
    loaded = load(name)
    experiment = loaded.experiment
    faults = tuple(replace(it, at_s=1.0, lasts_s=fault_s) for it in experiment.faults)
    expected = tuple(it for it in experiment.expectations if it.figure == EXIT_CODE)
    short = replace(
        experiment,
        settle_s=0.0,
        duration_s=lasts_s,
        faults=faults,
        hypotheses=(),
        expectations=expected,
    )
    return replace(loaded, experiment=short)


def random_etcd(folder: Path, seed: int, lasts_s: float) -> Loaded:
    """Return random faults and migrations of etcd, whose members each hold a lock in DATA."""
    wish = RandomExperiment("etcd", False, lasts_s, 12.0, seed)
    tree = experiment_file_of(wish, datacenter_file.load("etcd"))
    tree["orders"] = [
        {"at": f"{at_s}s", "migrate": f"etcd-{row % 3 + 1}", "may_fail": True}
        for row, at_s in enumerate(range(5, int(lasts_s) - 120, 20))
    ]
    (folder / "random.yaml").write_text(yaml.safe_dump(tree), encoding="utf-8")
    loaded = load(str(folder / "random.yaml"))
    programs = loaded.datacenter.programs
    locking = ("flock", "--no-fork", "--nonblock", "--conflict-exit-code", str(TWICE), "lock")
    programs = replace(programs, vms=tuple(replace(p, run=locking + p.run) for p in programs.vms))
    return replace(
        loaded,
        datacenter=replace(loaded.datacenter, programs=programs),
        checks=load("a-rack-fails-under-etcd").checks,
    )


def assert_etcd_keeps_its_writes(loaded: Loaded) -> None:
    run = run_once(loaded).run
    assert (run.aborted, run.violations) == ("", ())
    [check] = run.programs.checks
    assert (check.exit_code, check.output[:5]) == (0, "0 of "), check
    assert run.clients[0].answered > 0
    assert any(event.kind == "off" for event in run.programs.events)
    assert [it for it in run.programs.events if f"code {TWICE}" in it.text] == []


def test_etcd_loses_no_acknowledged_write_with_a_rack() -> None:
    assert_etcd_keeps_its_writes(shortened("a-rack-fails-under-etcd", fault_s=3.0, lasts_s=6.0))


@pytest.mark.nightly
@pytest.mark.timeout(900)
@pytest.mark.seeds(2)
def test_etcd_loses_no_acknowledged_write_under_random_faults(seed: int, tmp_path: Path) -> None:
    assert_etcd_keeps_its_writes(random_etcd(tmp_path, seed, lasts_s=300.0))


@pytest.mark.timeout(300)
def test_the_check_counts_the_writes_that_redis_has_lost() -> None:
    evidence = run_once(shortened("the-redis-primary-is-cut-off", fault_s=10.0, lasts_s=12.0))
    [check] = evidence.run.programs.checks
    assert_held(evidence)
    assert int(check.output.split()[0]) > 0
    assert any("+switch-master" in line.text for line in evidence.run.programs.lines)


@pytest.mark.timeout(300)
def test_patroni_keeps_its_primary_through_a_short_hang() -> None:
    evidence = run_once(shortened("a-short-hang-under-patroni", fault_s=2.0, lasts_s=10.0))
    assert_held(evidence)
    assert {line.vm for line in evidence.run.programs.lines} >= {"db-1", "db-2"}


@pytest.mark.parametrize("name", ["the-keepalived-master-dies", "the-keepalived-backup-is-cut-off"])
def test_the_backup_of_keepalived_takes_the_address(name: str) -> None:
    evidence = run_once(shortened(name, fault_s=7.0, lasts_s=8.0))
    # In the epilogue, a master that HA has restarted takes the address back.
    during_fault = [it for it in evidence.run.programs.lines if it.at_s < 8.0]
    taken = [it for it in during_fault if "Entering MASTER STATE" in it.text]
    assert [line.vm for line in taken] == ["lb-2"]
    [page] = evidence.run.clients
    assert any(taken[0].at_s + 0.5 < at_s < 8.0 for at_s, _ in page.latencies)
