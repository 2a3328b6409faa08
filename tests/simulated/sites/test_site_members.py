"""Members of groups that two datacenters replicate: what they may do, and what they keep."""

from __future__ import annotations

import grpc
import pytest

from cluster import Datacenter, Site, TaskFailed
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.rpc.v1 import pairs_pb2, vrm_pb2
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from tests.support.sites.paired_sites import (
    GROUP,
    SHOP,
    alarms,
    await_copy,
    group,
    group_at,
    groups_at,
    ledgers,
    paired_sites,
    running,
    small_shop,
)
from tests.support.worlds.simulations import send, violations, world_of


def protection(*vms: str, group: str = GROUP, **keys: object) -> pb.ProtectGroupRequest:
    return pb.ProtectGroupRequest(group=group, vms=vms, **{"interval_s": 20.0, **keys})


def like_web(paris: Datacenter, name: str) -> vrm_pb2.CreateVmRequest:
    """Return a request for a VM with the network card of web-1."""
    (vm,) = send(paris, VrmStub, "ListVms", vrm_pb2.ListVmsQuery(vms=["web-1"])).vms
    request = vrm_pb2.CreateVmRequest(request_id=name, spec=vm.spec)
    request.spec.name = name
    del request.spec.volumes[:]
    return request


def ports(site: Datacenter | Site) -> dict[str, tuple[str, ...]]:
    switch = world_of(site).vrm_facts.part(GroupCopies).outgoing.networks.switch
    return {vm.name: (port.group, *port.addresses) for vm, port in switch.ports.all()}


def test_what_would_break_a_group_is_refused_with_the_reason() -> None:
    groups = [{"name": GROUP, "vms": "db, web-1", "every": "20s"}]
    with paired_sites(small_shop(site_groups=groups)) as (paris, lyon):
        paris.vms["web-2"].protect()
        paris.vms["web-1"].stop()
        protect = SitesStub, "ProtectGroup"
        mapped = [pb.PortGroupPair(here="db", there="data")]
        for site, method, request, reason in (
            (paris, protect, protection("web-2", group="more"), "has a standby on another host"),
            (paris, protect, protection("db", group="more"), "is already in group shop"),
            (paris, protect, protection("mail-*"), "vms: no VM matches 'mail-*'"),
            (
                paris,
                protect,
                protection("db", order=["web-*"]),
                "order: no VM in the group matches",
            ),
            (paris, protect, protection("db", interval_s=1.0), "must be from 10 s to 7 days"),
            (
                paris,
                protect,
                protection("db", port_groups=mapped),
                "lyon: VM db: port group 'data' not found",
            ),
            (
                paris,
                protect,
                protection("web-1", port_groups=mapped),
                "none of the group's VMs are in 'db'",
            ),
            (lyon, protect, protection("db"), "is active at paris"),
            (
                paris,
                (FaultToleranceStub, "ProtectVm"),
                pairs_pb2.ProtectVmOrder(vm="db"),
                "is in group shop",
            ),
            (paris, (VrmStub, "DeleteVm"), vrm_pb2.VmOrder(vm="web-1"), "is in group shop"),
            (lyon, (VrmStub, "StartVm"), vrm_pb2.VmOrder(vm="db"), "which is active at paris"),
            (lyon, (VrmStub, "DeleteVm"), vrm_pb2.VmOrder(vm="db"), "which is active at paris"),
            (
                paris,
                (SitesStub, "TestGroup"),
                pb.TestGroupRequest(group=GROUP),
                "its copies at lyon",
            ),
            (lyon, (SitesStub, "DiscardGroup"), pb.DiscardGroupRequest(group=GROUP), "nothing to"),
            (paris, (SitesStub, "UnpairSite"), pb.UnpairSiteRequest(), "unprotect them first"),
        ):
            with pytest.raises(grpc.aio.AioRpcError) as refused:
                send(site, *method, request)
            assert reason in refused.value.details()
        assert list(group_at(paris).vms) == list(group_at(lyon).vms) == ["db", "web-1"]

        group(paris).unprotect()
        paris.vms["web-1"].delete()
        assert (groups_at(paris), groups_at(lyon), len(lyon.vms)) == ([], [], 0)


def test_addresses_are_mapped_by_port_group() -> None:
    networks = {
        "port_groups": [{"name": name, "subnet": name} for name in ("web", "db", "far")],
        "subnets": [
            {"name": name, "vlan": vlan, "network": f"10.0.{vlan}.0/24"}
            for name, vlan in (("web", 10), ("db", 20), ("far", 90))
        ],
    }
    groups = [{"name": GROUP, "vms": "db, web-2", "every": "20s", "port_groups": {"web": "far"}}]
    with paired_sites(small_shop(networks=networks, site_groups=groups)) as (paris, lyon):
        before = ports(paris)
        group(paris).fail_over()
        moved = before["web-2"][1].replace("10.0.10.", "10.0.90.")
        assert ports(lyon) == {"db": before["db"], "web-2": ("far", moved)}
        group(paris).fail_over(to="paris")
        assert ports(paris) == before


def test_a_vm_returns_to_its_address_though_it_had_another_one_at_the_other_site() -> None:
    with paired_sites(small_shop(site_groups=[])) as (paris, lyon):
        before = ports(paris)
        for name in ("first", "second", "third"):
            lyon.tasks[send(lyon, VrmStub, "CreateVm", like_web(paris, name)).id].wait()
        paris.sites.protect(GROUP, "web-1", every=20, wait=False)
        await_copy(lyon)
        group(paris).fail_over()
        assert ports(lyon)["web-1"] == ("web", "10.0.10.5")
        group(paris).fail_over(to="paris")
        assert ports(paris) == before


def test_the_address_of_a_vm_that_was_just_created_is_not_free() -> None:
    with paired_sites() as (paris, _):
        first, request = like_web(paris, "first"), like_web(paris, "second")
        request.spec.vnics[0].address = "10.0.10.4"
        send(paris, VrmStub, "CreateVm", first)
        with pytest.raises(grpc.aio.AioRpcError, match="already used by another port"):
            send(paris, VrmStub, "CreateVm", request)


def test_a_start_waits_for_a_vm_whose_port_is_closed() -> None:
    with paired_sites(checked=False) as (paris, lyon):
        lyon.net.ports["db"].close()
        with pytest.raises(TaskFailed, match="there is no response from db"):
            group(paris).fail_over()
        assert violations(paris, settled=True) == []


def test_stopped_vms_stay_stopped_and_resting_ones_lose_nothing() -> None:
    clients = [{"vms": ["db", "web-1"], "every": "1s", "durability": "ram"}]
    with paired_sites(small_shop(clients=clients)) as (paris, lyon):
        paris.vms["db"].hibernate()
        paris.vms["web-1"].pause()
        paris.vms["web-2"].stop()
        group(paris).fail_over()
        assert running(lyon) == {"db", "web-1"}
        assert [client.lost for client in ledgers(paris)] == [0, 0]


def test_a_vm_that_has_left_its_group_stays_out_of_a_failover_from_an_older_copy() -> None:
    with paired_sites() as (paris, lyon):
        paris.run(5.0)
        lyon.fault("array_crash", "san-1", duration=3.0)  # so that no copy follows at once
        paris.sites.protect(GROUP, ["db", "web-1"], every=20, wait=False)
        with paris.fault("site_partition", "lyon"):
            group(paris).fail_over(force=True)
        assert {vm.name for vm in lyon.vms} == {"db", "web-1"}
        paris.wait_until(lambda: running(paris) == {"web-2"})
        group(paris).fail_back()
        assert running(paris) == SHOP


def test_groups_change_their_sites_independently() -> None:
    groups = [{"name": GROUP, "vms": "db", "every": "20s"}, {"name": "front", "vms": "web-*"}]
    datacenter = small_shop(site_groups=groups)
    with paired_sites(datacenter) as (paris, lyon):
        group(paris).fail_over()
        assert (running(paris), running(lyon)) == ({"web-1", "web-2"}, {"db"})
        paris.run(30.0)
        assert alarms(paris) == alarms(lyon) == set()
        assert [client.lost for client in ledgers(paris)] == [0, 0]
