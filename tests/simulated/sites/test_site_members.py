"""Members of groups that two datacenters replicate: what they may do, and what they keep."""

from __future__ import annotations

from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.rpc.v1 import network_pb2, pairs_pb2, vrm_pb2
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from fusion.chaos.faults.kinds import FaultKind
from tests.support.paired_sites import GROUP, SHOP, PairedSite, paired_sites, small_shop
from tests.support.site import SUCCEEDED


def protection(*vms: str, group: str = GROUP, **keys: object) -> pb.ProtectGroupRequest:
    return pb.ProtectGroupRequest(group=group, vms=vms, **{"interval_s": 20.0, **keys})


def order(site: PairedSite, method: str, vm: str) -> None:
    request = vrm_pb2.VmOrder(request_id=f"{method} {vm}", vm=vm)
    site.order(lambda: getattr(site.vrm, method)(request))


def ports(site: PairedSite) -> dict[str, tuple[str, ...]]:
    switch = site.world.vrm_facts.part(GroupCopies).outgoing.networks.switch
    return {vm.name: (port.group, *port.addresses) for vm, port in switch.ports.all()}


def test_what_would_break_a_group_is_refused_with_the_reason() -> None:
    groups = [{"name": GROUP, "vms": "db, web-1", "every": "20s"}]
    with paired_sites(small_shop(site_groups=groups)) as (paris, lyon):
        pairs = FaultToleranceStub(paris.channel)
        protect = pairs_pb2.ProtectVmOrder(request_id="standby", vm="web-2")
        paris.order(lambda: pairs.ProtectVm(protect))
        order(paris, "StopVm", "web-1")
        here, there = paris.sites.ProtectGroup, lyon.sites.ProtectGroup
        mapped = [pb.PortGroupPair(here="db", there="data")]
        for site, method, request, reason in (
            (paris, here, protection("web-2", group="more"), "has a standby on another host"),
            (paris, here, protection("db", group="more"), "is in group shop already"),
            (paris, here, protection("mail-*"), "vms: no VM matches 'mail-*'"),
            (paris, here, protection("db", order=["web-*"]), "order: no VM of the group matches"),
            (paris, here, protection("db", interval_s=1.0), "every 10 s to 7 days"),
            (paris, here, protection("db", port_groups=mapped), "lyon: VM db: there is no port"),
            (paris, here, protection("web-1", port_groups=mapped), "no VM of the group is in 'db'"),
            (lyon, there, protection("db"), "is served by paris"),
            (paris, pairs.ProtectVm, pairs_pb2.ProtectVmOrder(vm="db"), "is in group shop"),
            (paris, paris.vrm.DeleteVm, vrm_pb2.VmOrder(vm="web-1"), "is in group shop"),
            (lyon, lyon.vrm.StartVm, vrm_pb2.VmOrder(vm="db"), "which paris serves"),
            (lyon, lyon.vrm.DeleteVm, vrm_pb2.VmOrder(vm="db"), "which paris serves"),
            (paris, paris.sites.TestGroup, pb.TestGroupRequest(group=GROUP), "its copies at lyon"),
            (lyon, lyon.sites.DiscardGroup, pb.DiscardGroupRequest(group=GROUP), "nothing to"),
            (paris, paris.sites.UnpairSite, pb.UnpairSiteRequest(), "unprotect them first"),
        ):
            assert reason in site.refusal(method, request)
        assert list(paris.group().vms) == list(lyon.group().vms) == ["db", "web-1"]

        paris.order(lambda: paris.sites.UnprotectGroup(pb.UnprotectGroupRequest(group=GROUP)))
        order(paris, "DeleteVm", "web-1")
        assert (paris.groups(), lyon.groups(), lyon.vms()) == ([], [], {})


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
        lyon.order(lambda: lyon.sites.FailOverGroup(pb.FailOverGroupRequest(group=GROUP)))
        moved = before["web-2"][1].replace("10.0.10.", "10.0.90.")
        assert ports(lyon) == {"db": before["db"], "web-2": ("far", moved)}
        assert paris.end(paris.fail_over()).status == SUCCEEDED
        assert ports(paris) == before


def test_a_vm_returns_to_its_address_though_it_had_another_one_at_the_other_site() -> None:
    with paired_sites(small_shop(site_groups=[])) as (paris, lyon):
        before = ports(paris)
        for name in ("first", "second", "third"):
            spec = paris.vms()["web-1"].spec
            spec.name = name
            del spec.volumes[:]
            request = vrm_pb2.CreateVmRequest(request_id=name, spec=spec)
            lyon.order(lambda request=request: lyon.vrm.CreateVm(request))
        paris.call(paris.sites.ProtectGroup, protection("web-1"))
        lyon.await_copy()
        assert lyon.end(lyon.fail_over()).status == SUCCEEDED
        assert ports(lyon)["web-1"] == ("web", "10.0.10.5")
        assert paris.end(paris.fail_over()).status == SUCCEEDED
        assert ports(paris) == before


def test_the_address_of_a_vm_that_was_just_created_is_not_free() -> None:
    with paired_sites() as (paris, _):
        spec = paris.vms()["web-1"].spec
        spec.name = "first"
        del spec.volumes[:]
        request = vrm_pb2.CreateVmRequest(request_id="first", spec=spec)
        paris.call(paris.vrm.CreateVm, request)
        spec.name, spec.vnics[0].address = "second", "10.0.10.4"
        request = vrm_pb2.CreateVmRequest(request_id="second", spec=spec)
        assert "address of another port" in paris.refusal(paris.vrm.CreateVm, request)


def test_a_start_waits_for_a_vm_whose_port_is_closed() -> None:
    with paired_sites(checked=False) as (paris, lyon):
        request = network_pb2.SetPortRequest(name="db", down=True)
        lyon.call(NetworksStub(lyon.channel).SetPort, request)
        assert "there is no answer of db" in lyon.end(lyon.fail_over()).reason
        assert paris.finish(settled=True) == []


def test_stopped_vms_stay_stopped_and_resting_ones_lose_nothing() -> None:
    clients = [{"vms": ["db", "web-1"], "every": "1s", "durability": "ram"}]
    with paired_sites(small_shop(clients=clients)) as (paris, lyon):
        for method, vm in (("HibernateVm", "db"), ("PauseVm", "web-1"), ("StopVm", "web-2")):
            order(paris, method, vm)
        assert lyon.end(lyon.fail_over()).status == SUCCEEDED
        assert lyon.running() == {"db", "web-1"}
        assert [client.lost for client in lyon.ledgers()] == [0, 0]


def test_a_vm_that_has_left_its_group_stays_out_of_a_failover_from_an_older_copy() -> None:
    with paired_sites() as (paris, lyon):
        paris.wait(5.0)
        lyon.strike(FaultKind.ARRAY_CRASH, "san-1", 3.0)  # so that no copy follows at once
        paris.call(paris.sites.ProtectGroup, protection("db", "web-1"))
        with paris.world.site_line.cut():
            assert lyon.end(lyon.fail_over(force=True)).status == SUCCEEDED
        assert set(lyon.vms()) == {"db", "web-1"}
        paris.until(lambda: paris.running() == {"web-2"}, "the end of the members in paris")
        assert paris.end(paris.fail_over(discard=True)).status == SUCCEEDED
        assert paris.running() == SHOP


def test_groups_change_their_sites_independently() -> None:
    groups = [{"name": GROUP, "vms": "db", "every": "20s"}, {"name": "front", "vms": "web-*"}]
    datacenter = small_shop(site_groups=groups)
    with paired_sites(datacenter) as (paris, lyon):
        assert lyon.end(lyon.fail_over()).status == SUCCEEDED
        assert (paris.running(), lyon.running()) == ({"web-1", "web-2"}, {"db"})
        paris.wait(30.0)
        assert paris.alarms() == lyon.alarms() == set()
        assert [client.lost for client in paris.ledgers()] == [0, 0]
