"""Groups that one site ends alone: no VM runs at both sites afterwards."""

from __future__ import annotations

import grpc
import pytest

from cluster.roles.vrm.sites.group_log import GroupLog
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from tests.support.sites import site_bugs
from tests.support.sites.paired_sites import (
    GROUP,
    SHOP,
    group,
    group_at,
    groups_at,
    paired_sites,
    role,
    running,
)
from tests.support.worlds.simulations import send, violations, world_of


def records(site):
    return [*world_of(site).vrm_facts.part(GroupLog)]


def end_after_a_loss(paris, lyon, *, restart=False):
    paris.fault("site_loss", "paris", duration=40.0)
    group(paris).fail_over(force=True)
    group(paris).unprotect(at=lyon, force=True)
    if restart:
        lyon.fault("vrm_crash", duration=2.0)
    paris.run(70.0)


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("keep", [False, True])
def test_a_site_that_returns_keeps_its_old_vms_stopped(restart, keep):
    with paired_sites() as (paris, lyon):
        end_after_a_loss(paris, lyon, restart=restart)
        assert (groups_at(lyon), running(lyon), running(paris)) == ([], SHOP, set())
        assert (role(paris), group_at(paris).other_ended) == ("overtaken", True)
        back = pb.FailOverGroupRequest(group=GROUP, discard=True)
        with pytest.raises(grpc.aio.AioRpcError, match="lyon has unprotected group shop"):
            send(paris, SitesStub, "FailOverGroup", back)
        if keep:
            group(paris).unprotect(at="paris", force=True)
        else:
            group(paris).discard(at="paris")
        paris.wait_until(lambda: not (records(paris) or records(lyon)))
        paris.run(2.0)
        assert len(paris.vms) == (len(SHOP) if keep else 0)
        assert not any(name in paris.vms for name in SHOP)
        assert (running(lyon), running(paris)) == (SHOP, set())


def test_a_site_that_only_had_copies_deletes_them_when_it_returns():
    with paired_sites() as (paris, lyon):
        with paris.fault("site_partition", "lyon"):
            group(paris).unprotect(at="paris", force=True)
            paris.run(5.0)
            assert world_of(paris).vrm_facts.snapshots.all() == []
        paris.wait_until(lambda: not (records(paris) or lyon.vms))
        assert (groups_at(lyon), running(paris)) == ([], SHOP)


def test_a_later_failover_by_force_overrules_the_end():
    with paired_sites() as (paris, lyon):
        with paris.fault("site_partition", "lyon"):
            group(paris).unprotect(at="paris", force=True)
            group(paris).fail_over(force=True)
        paris.wait_until(lambda: not running(paris))
        assert role(paris) == "overtaken"
        group(paris).fail_back()
        assert (running(paris), running(lyon)) == (SHOP, set())


@pytest.mark.planted
def test_a_site_that_forgets_its_seat_is_found():
    with site_bugs.ended_groups_are_forgotten(), paired_sites(checked=False) as (paris, lyon):
        end_after_a_loss(paris, lyon)
        assert any("runs at both sites" in each.text for each in violations(paris))
