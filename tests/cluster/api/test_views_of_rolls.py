"""A rolling maintenance under way, in metrics, exports and the checks of invariants."""

import json
from dataclasses import replace

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.roles.vrm.rolling.procedure import RollProcedure
from cluster.roles.vrm.rolling.service import RollingMaintenance
from cluster.simulated.invariants import Watch, settling_s
from tests.support.commands.exports import present_of
from tests.support.migration.rolled_datacenter import FILE
from tests.support.worlds.simulations import simulate, world_of


@pytest.fixture
def spec(tmp_path):
    (tmp_path / "rolled.yaml").write_text(json.dumps(FILE | {"vms": FILE["vms"][1:]}))
    return load(str(tmp_path / "rolled.yaml"))


def gauges(dc):
    figures = world_of(dc).vrm.facts.part(RollingMaintenance).core.published.figures()
    families = [family for render, read in figures for family in render("rolled", read)]
    samples = [it for family in families if "_roll_" in family.name for it in family.samples]
    return {it.labels.get("state", "without reserve"): it.value for it in samples}


def test_metrics_count_the_hosts_and_show_a_missing_reserve(spec):
    with simulate(spec) as dc:
        task = dc.hosts.roll_maintenance(work=20, wait=False)
        dc.run(30)
        assert gauges(dc) == {"done": 1, "remaining": 2, "without reserve": 0}
        task.wait()
        assert gauges(dc) == {"done": 0, "remaining": 0, "without reserve": 0}
        dc.hosts["h3"].off(migrate=True)
        dc.hosts.roll_maintenance("h1", work=20, wait=False)
        dc.run(10)
        assert gauges(dc) == {"done": 0, "remaining": 1, "without reserve": 1}


def test_exports_and_forecasts_say_that_they_do_not_continue_it():
    with Datacenter.simulate(FILE) as dc:
        task = dc.hosts.roll_maintenance("h3", work=20, wait=False)
        dc.run(5)
        [note] = present_of(dc).left_out
        assert note.startswith(
            "h3 is in rolling maintenance, which the simulation doesn't continue"
        )
        task.cancel()
        assert present_of(dc).left_out == ()


@pytest.mark.planted
@pytest.mark.parametrize(("beyond_s", "found"), [(-5, []), (5, ["the datacenter converges"])])
def test_a_roll_that_hangs_is_found_once_its_time_is_over(spec, monkeypatch, beyond_s, found):
    monkeypatch.setattr(RollProcedure, "_work", lambda roll: roll.core.clock.sleep(1e6))
    with simulate(spec, checked=False) as dc:
        violations, began_s = [], dc.now
        watch = Watch(world_of(dc), violations.append)
        dc.hosts.roll_maintenance("h3", work=30, wait=False)
        dc.run(30 + 2 * settling_s(spec) + beyond_s)
        watch.finish(began_s)
        assert [each.invariant for each in violations] == found


def test_fewer_cores_of_dom0_need_more_time_to_settle():
    usual = load("everything")

    def with_cores(vcpus):
        hosts = tuple(
            replace(it, dom0=replace(it.dom0, vcpus=vcpus), migration_bps=1e11)
            for it in usual.hosts
        )
        return settling_s(replace(usual, hosts=hosts))

    assert with_cores(1) > with_cores(2)
