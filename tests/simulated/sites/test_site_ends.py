"""Groups that one site ends alone: no VM runs at both sites afterwards."""

import pytest

from cluster.roles.vrm.sites.group_log import GroupLog
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.chaos.faults.kinds import FaultKind
from tests.support import site_bugs
from tests.support.paired_sites import GROUP, SHOP, paired_sites
from tests.support.site import SUCCEEDED


def end(site):
    request = pb.UnprotectGroupRequest(group=GROUP, force=True)
    site.order(lambda: site.sites.UnprotectGroup(request))


def records(site):
    return [*site.world.vrm_facts.part(GroupLog)]


def end_after_a_loss(paris, lyon, *, restart=False):
    paris.strike(FaultKind.SITE_LOSS, "paris", 40.0)
    assert lyon.end(lyon.fail_over(force=True)).status == SUCCEEDED
    end(lyon)
    if restart:
        lyon.strike(FaultKind.VRM_CRASH, "vrm", 2.0)
    paris.wait(70.0)


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("keep", [False, True])
def test_a_site_that_returns_keeps_its_old_vms_stopped(restart, keep):
    with paired_sites() as (paris, lyon):
        end_after_a_loss(paris, lyon, restart=restart)
        assert (lyon.groups(), lyon.running(), paris.running()) == ([], SHOP, set())
        assert (paris.role, paris.group().other_ended) == ("overtaken", True)
        back = pb.FailOverGroupRequest(group=GROUP, discard=True)
        assert "lyon has ended group shop" in paris.refusal(paris.sites.FailOverGroup, back)
        if keep:
            end(paris)
        else:
            paris.call(paris.sites.DiscardGroup, pb.DiscardGroupRequest(group=GROUP))
        paris.until(lambda: not (records(paris) or records(lyon)), "the end at both sites")
        paris.wait(2.0)
        assert len(paris.vms()) == (len(SHOP) if keep else 0)
        assert not SHOP & paris.vms().keys()
        assert (lyon.running(), paris.running()) == (SHOP, set())


def test_a_site_that_only_had_copies_deletes_them_when_it_returns():
    with paired_sites() as (paris, lyon):
        with paris.world.site_line.cut():
            end(paris)
            paris.wait(5.0)
            assert paris.world.vrm_facts.snapshots.all() == []
        paris.until(lambda: not (records(paris) or lyon.vms()), "the end of the copies")
        assert (lyon.groups(), paris.running()) == ([], SHOP)


def test_a_later_failover_by_force_overrules_the_end():
    with paired_sites() as (paris, lyon):
        with paris.world.site_line.cut():
            end(paris)
            assert lyon.end(lyon.fail_over(force=True)).status == SUCCEEDED
        paris.until(lambda: not paris.running(), "the stop of the old VMs")
        assert paris.role == "overtaken"
        assert paris.end(paris.fail_over(discard=True)).status == SUCCEEDED
        assert (paris.running(), lyon.running()) == (SHOP, set())


@pytest.mark.planted
def test_a_site_that_forgets_its_seat_is_found():
    with site_bugs.ended_groups_are_forgotten(), paired_sites(checked=False) as (paris, lyon):
        end_after_a_loss(paris, lyon)
        assert any("runs at both sites" in each.text for each in paris.found)
