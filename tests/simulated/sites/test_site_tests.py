"""Tests of a recovery, which start the copies of a group in a separate network."""

from __future__ import annotations

import pytest

from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.rpc.v1 import vrm_pb2
from fusion.chaos.faults.kinds import FaultKind
from fusion.networks.switching.config import PortGroup
from tests.support.paired_sites import EVERY_S, SHOP, PairedSite, paired_sites
from tests.support.site import SUCCEEDED


def port_groups(site: PairedSite) -> dict[str, PortGroup]:
    switch = site.world.vrm_facts.part(GroupCopies).outgoing.networks.switch
    return dict(switch.configuration.config.port_groups)


def test_clients_of_production_notice_nothing_and_copies_go_on() -> None:
    with paired_sites() as (paris, lyon):
        before = port_groups(lyon)
        task = lyon.test(keep_s=EVERY_S)
        lyon.until(lambda: len(lyon.running()) == len(SHOP), "the VMs of the test")
        (network,) = (group for name, group in port_groups(lyon).items() if name not in before)
        assert (network.subnet, network.vlans) == ("", "4094")
        vms = lyon.vms()
        assert {vms[name].spec.vnics[0].port_group for name in lyon.running()} == {network.name}

        assert lyon.end(task).status == SUCCEEDED
        assert (set(lyon.vms()), port_groups(lyon)) == (SHOP, before)
        first, second = lyon.recovery().steps
        assert (list(first.vms), first.answered_s) <= (["db"], second.started_s)
        assert paris.alarms() == lyon.alarms() == set()
        for client in paris.ledgers():
            assert (client.failed, client.lost) == (0, 0)
            assert client.longest_gap_s < 1.1


@pytest.mark.parametrize("after_s", [0.0, 2.0, 9.0])
def test_nothing_is_left_after_a_crash_of_the_vrm(after_s: float) -> None:
    with paired_sites() as (_, lyon):
        before = port_groups(lyon)
        task = lyon.test(keep_s=60.0)
        lyon.wait(after_s)
        lyon.strike(FaultKind.VRM_CRASH, "vrm", 2.0)
        assert "the VRM was restarted" in lyon.end(task).reason
        assert (set(lyon.vms()), port_groups(lyon)) == (SHOP, before)


def test_a_failover_ends_a_test() -> None:
    with paired_sites() as (_, lyon):
        task = lyon.test(keep_s=600.0)
        lyon.wait(3.0)
        assert lyon.end(lyon.fail_over()).status == SUCCEEDED
        assert lyon.end(task).status == vrm_pb2.TASK_STATUS_CANCELLED
        assert set(lyon.vms()) == lyon.running() == SHOP
