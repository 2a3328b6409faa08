"""Takeovers that wait for an array, after the home array has given the VM to the standby."""

import pytest

from cluster.rpc.v1 import agent_pb2
from cluster.runtime.network import Plane
from fusion.availability.fault_tolerance.primary import Phase
from fusion.vms.states import VmState
from tests.support.protected_datacenter import PROTECTED, protected_datacenter, watched

CHANGING = agent_pb2.PAIR_PHASE_CHANGING


@pytest.fixture(params=["primary-returns", "primary-is-dead"])
def stalled(request):
    """Yield a site whose takeover has waited for 30 s, its pair before, and when it began."""
    found = []
    with watched(protected_datacenter(arrays=2), found) as site:
        before, world = site.pair(), site.world
        (standby,) = world.agent(before.standby).pairs.standbys()
        began_s, reconnect = world.loop.now_s, site.disconnect(before.primary)
        while standby.state.phase is Phase.PROTECTED:
            site.run_for(1e-4)  # less than the home array takes to answer
        world.wires.cut(before.standby, "san-2", Plane.STORAGE)
        site.run_for(0.1)
        if request.param == "primary-is-dead":
            world.kill_host(before.primary)
        reconnect()
        site.run_for(30.0)
        assert standby.state.phase is Phase.CHANGING
        yield site, before, began_s
    assert found == []


def test_the_vm_is_neither_running_nor_protected(stalled):
    site, _, began_s = stalled
    pair = site.pair()
    assert [vm.state for vm in site.world.vrm_facts.vms()] == [VmState.UNKNOWN]
    assert pair.phase == pair.changes[-1].phase == CHANGING
    assert pair.changes[-1].at_s == pytest.approx(began_s, abs=1.0)


@pytest.mark.parametrize("vrm", ["stays", "restarts"])
def test_the_vm_continues_with_its_memory_when_the_array_answers(stalled, vrm):
    site, before, _ = stalled
    if vrm == "restarts":
        site.world.kill_vrm()
        site.run_for(1.0)
        site.world.run(site.world.start_vrm())
        site.run_for(15.0)
    site.world.wires.mend(before.standby, "san-2", Plane.STORAGE)
    site.run_for(3.0)
    after = site.until_protected()
    assert (after.primary, after.takeovers) == (before.standby, 1)
    assert site.lost() == 0


def test_the_wait_counts_for_the_failover_if_the_standby_dies(stalled):
    site, before, began_s = stalled
    site.world.kill_host(before.standby)
    site.run_for(20.0)
    changes = site.until_protected().changes
    (failover,) = site.world.vrm_facts.failovers()
    assert failover.last_seen_s == pytest.approx(began_s, abs=1.0)
    assert changes[-2].phase != PROTECTED
    assert changes[-2].at_s == pytest.approx(began_s, abs=1.0)


def test_a_late_report_from_before_a_pair_does_not_count_its_vm_as_down():
    with watched(protected_datacenter(), []) as site:
        (pair,) = site.world.vrm_facts.pairs()
        assert pair.decides(pair.primary, VmState.STOPPED, site.world.loop.now_s - 5.0)
        site.run_for(5.0)
        assert [vm.state for vm in site.world.vrm_facts.vms()] == [VmState.RUNNING]
        assert site.pair().changes[-1].phase == PROTECTED
