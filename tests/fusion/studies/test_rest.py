"""Clusters in which nothing changes: the VRM's planner need not look at them again."""

from dataclasses import replace

import numpy as np
import pytest

from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import ClusterSpec, VolumeSpec
from fusion.studies.decisions import vrm
from fusion.studies.engine import run
from tests.fusion.studies.estates import GIB, HOUR_S, estate, host, vm

VMS, HOSTS, HOURS = 14, 4, 12


def studied(seed, **options):
    """Return the timed moves and the hosts of VMs that come and go. Most loads are constant."""
    draw = np.random.default_rng(seed)
    loads = draw.integers(20, 100, VMS) * np.ones((HOURS, 1))
    loads[8:, 0] = 100  # from then on, nothing rests
    starts_s = np.where(draw.random(VMS) < 0.2, 5.3 * HOUR_S, 0.0)
    ends_s = np.where(draw.random(VMS) < 0.2, 9.6 * HOUR_S, np.inf)
    cluster = ClusterSpec("c", balancing=BalancingSettings(Automation.AUTOMATIC, **options))
    found = estate(
        [host(cores=4, memory_gib=32)] * HOSTS,
        [replace(vm(), volumes=(VolumeSpec("ds-1", "san-1", GIB),))] * VMS,
        loads,
        first=[0] * VMS,
        clusters=(cluster,),
        vm_starts_s=starts_s,
        vm_ends_s=ends_s,
        heartbeat_s=60.0,
    )
    result = run(found, HOURS * HOUR_S, vrm.VrmDecisions(found))
    moved = result.steps.migrations > 0
    moves = dict(zip(result.steps.at_s[moved], result.steps.migrations[moved], strict=True))
    return moves, result.vm_host.tolist()


@pytest.mark.seeds(0)
def test_a_cluster_at_rest_gets_the_plans_that_it_would_get_otherwise(monkeypatch, seed):
    planned, plan = [0], vrm.plan_cluster

    def counted(*arguments):
        planned[0] += 1
        return plan(*arguments)

    monkeypatch.setattr(vrm, "plan_cluster", counted)
    moves, hosts = studied(seed)
    with_rest, planned[0] = planned[0], 0
    monkeypatch.setattr(vrm, "remembers_nothing", lambda settings: False)
    assert (moves, hosts) == studied(seed)
    assert moves
    assert with_rest < planned[0]


def test_no_samples_are_taken_while_all_is_at_rest():
    cluster = ClusterSpec("c", balancing=BalancingSettings(Automation.AUTOMATIC, interval_s=60.0))
    found = estate([host()] * 2, [vm()] * 2, [[30, 30]], clusters=(cluster,))
    steps = run(found, HOUR_S, vrm.VrmDecisions(found)).steps
    assert steps.lasting_s.max() > 0.8 * HOUR_S


def test_policies_that_look_back_get_no_rest(monkeypatch):
    monkeypatch.setattr(vrm._Cluster, "_facts", lambda *_: pytest.fail("it may rest"))
    studied(0, overload="iqr")
    studied(0, selection="random")
