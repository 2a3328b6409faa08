"""Hosts, health, alarms, DRS, networks and sites in the library."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from operator import attrgetter
from pkgutil import resolve_name
from typing import Any
from unittest.mock import patch

import pytest

from cluster import Datacenter, Record, Unreachable
from cluster.api.handles.records import Fields, fields_of
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from tests.support.library_tour import FILE, HOST, VM, hosts, networks
from tests.support.monitoring.alarm_receivers import web_server

SMALL = {key: value for key, value in FILE.items() if key != "storage"}


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(SMALL) as found:
        yield found


def check_attributes(thing: Fields) -> None:
    """Each key of a row is an attribute, but for Python's keywords."""
    assert set(thing.to_dict()) - set(dir(thing)) <= {"from", "to", "class"}
    for name in fields_of(type(thing)):
        value = getattr(thing, name)
        for each in value if isinstance(value, list) else [value]:
            if isinstance(each, Record):
                check_attributes(each)


def test_the_tour_of_hosts(dc: Datacenter) -> None:
    seen = hosts.tour(dc)
    assert seen[11:15] == [True, "succeeded", "maintenance", 0]
    assert seen[17:21] == ["powered-off", "succeeded", "succeeded", "normal"]
    assert seen[-5:] == [*["Refused"] * 3, "InvalidInput", "Refused"]


def test_the_tour_of_networks(dc: Datacenter) -> None:
    seen = networks.tour(dc)
    assert seen[:5] == [None, ["10.77.0.2-10.77.0.9"], 1e8, 3, True]
    assert seen[7:12] == [True, False, False, True, 7]
    assert seen[-3:] == [2, [], [("web-1", "web-2")]]


def test_a_crash_shows_everywhere(dc: Datacenter) -> None:
    dc.run(5)
    host = dc.hosts[dc.vms["web-1"].host or ""]
    with web_server() as server, dc.alarms.forward(webhook=server.url) as forwarding:
        host.crash()
        assert host.name in [each.host for each in dc.events.follow("2m")]
        alarm = dc.alarms["host.dead"]
        alarm.acknowledge()
        assert alarm in dc.alarms.select(about=host)
        alarm.clear()
    assert server.documents.qsize() == len(forwarding.delivered) > 1
    assert dc.alarms[alarm.serial].cleared_s
    assert alarm not in dc.alarms
    [failover] = [each for each in dc.failovers if each.vm_name == "web-1"]
    assert (failover.from_host, failover.outcome) == (host.name, "running")
    assert failover.gap_s == pytest.approx(next(iter(dc.clients)).longest_gap_s)
    assert dc.services["shop"].lost_s < 60
    assert dc.status().health.level == "degraded"
    for each in (alarm, failover, host.black_box(all=True), dc.status(), dc.events[-1]):
        check_attributes(each)


@pytest.mark.parametrize(
    ("collection", "builder"),
    [
        ("clients", "clients.client_row"),
        ("services", "services.service_row"),
        ("datastores", "datastores.datastore_row"),
        ("net.port_groups", "network_rows.port_group_row"),
    ],
)
def test_a_handle_reads_only_its_own_row(collection: str, builder: str) -> None:
    two_of_each = {
        "services": [{"name": name, "needs": [{"any": "web-*"}]} for name in "ab"],
        "storage": {"arrays": [{"datastores": [{"name": it, "capacity": "9TiB"} for it in "ab"]}]},
        "networks": {"port_groups": [{"name": "a", "vlan": 1}, {"name": "b", "vlan": 2}]},
    }
    target = f"cluster.api.operations.{builder}"
    with Datacenter.simulate(SMALL | two_of_each) as dc:
        parts = attrgetter(collection)(dc)
        handles, rows = list(parts), parts.to_dicts()
        with patch(target, wraps=resolve_name(target)) as build:
            assert [each.to_dict() for each in handles] == rows
    assert build.call_count == len(rows) > 1


def test_all_keys_are_attributes(dc: Datacenter) -> None:
    dc.run(5)
    host, net = dc.hosts["cna-1"], dc.net
    trace = net.trace("web-1", "web-2", port=80)
    things = [host, host.details(), host.memory(), host.numa(), host.cpu(), *dc.services]
    things += [*dc.clusters, dc.clusters[host.cluster].details(), *dc.clients.verify()]
    things += dc.clients
    things += [*dc.drs.show(), *dc.alarms.thresholds, *net.switches, *net.port_groups, *net.ports]
    for each in (*things, *net.uplinks, net.top(), *net.traffic(), trace):
        check_attributes(each)


def test_reading_changes_neither_time_nor_digest(dc: Datacenter) -> None:
    before = dc.now, dc.digest
    lists = dc.hosts, dc.clusters, dc.services, dc.clients, dc.events, dc.net.ports, dc.drs.show()
    assert all(each.to_dicts() for each in lists)
    assert dc.status().now_s == dc.now
    assert not (dc.failovers or len(dc.alarms) or len(dc.sites.groups))
    assert (dc.now, dc.digest) == before


def test_black_boxes_and_clients_need_no_vrm(dc: Datacenter) -> None:
    host = dc.hosts["cna-1"]
    host.crash()
    dc.run("1m")
    with dc.fault("vrm_crash"):
        found = host.black_box(source="vrm")
        assert found.boxes[0].loss
        assert "the VRM is not responding" in found.missing
        assert all(client.requests for client in dc.clients)
        with pytest.raises(Unreachable):
            dc.events.last()


MISTAKES: list[Callable[[Any], object]] = [
    lambda dc: dc.hosts["cna-1"].off(migrate=True, force=True),
    lambda dc: dc.hosts["cna-1"].off(force="no"),
    lambda dc: dc.hosts["cna-1"].enter_maintenance(shut_down=1),
    lambda dc: dc.hosts["cna-1"].black_box(source="tape"),
    lambda dc: dc.events.last(-1),
    lambda dc: dc.alarms[1.5],
    lambda dc: dc.alarms.clear(),
    lambda dc: dc.alarms.select(level="loud"),
    lambda dc: dc.alarms.threshold("cluster.cpu-usage", major=math.nan),
    lambda dc: dc.alarms.forward(),
    lambda dc: dc.drs.apply(True),
    lambda dc: dc.drs.set(dc.hosts["cna-1"], automation="off"),
    lambda dc: dc.drs.set(next(iter(dc.clusters)), aggressiveness=True),
    lambda dc: dc.drs.rules.add("a", keep_apart=[1, 2]),
    lambda dc: dc.net.port_groups.add("a", vlan=True),
    lambda dc: dc.net.port_groups.add("a", vlann=5),
    lambda dc: dc.net.port_groups.add("a", weight=2**40),
    lambda dc: dc.net.subnets.add("a", vlan="5", network="10.5.0.0/24"),
    lambda dc: dc.net.ports["web-1"].set(),
    lambda dc: dc.net.ports["web-1"].capture(5),
    lambda dc: dc.net.trace("web-1", "web-2", port=1.5),
    lambda dc: dc.net.firewalls.add("cna-1", None),
    lambda dc: dc.sites.protect("shop", "web-*", every="soon"),
]


def test_mistakes_are_refused_before_any_request(dc: Datacenter) -> None:
    before = dc.digest
    for mistake in MISTAKES:
        with pytest.raises(InvalidInput):
            mistake(dc)
    assert dc.digest == before


def test_recommendations_are_applied(dc: Datacenter) -> None:
    dc.drs.set(next(iter(dc.clusters)), automation="manual", exception={"web-3": "manual"})
    rule = dc.drs.rules.add("close", keep_together=[dc.vms["web-1"], "web-2"])
    assert rule.broken
    dc.run("1m")
    [proposed, *_] = dc.drs.run().recommendations
    check_attributes(proposed)
    assert [each.state for each in dc.drs.apply(proposed)] == ["done"]
    assert dc.vms["web-1"].host == dc.vms["web-2"].host
    rule.remove()
    with pytest.raises(NotFound):
        rule.to_dict()


def test_standbys_take_over() -> None:
    shared = {"name": "orders", "vms": "web-{}", "volume": {"size": "1GiB", "thin": False}}
    file = {**SMALL, "vrm": {"standby": True}, "guest_clusters": [shared]}
    with Datacenter.simulate(file) as dc:
        orders = dc.guest_clusters["orders"]
        dc.wait_until(lambda: orders.state == "redundant")
        standby = next(each.vm for each in orders.members if each.role == "standby")
        assert orders.switch(to=standby).active == [standby]
        before = dc.vrm.status()
        done = dc.vrm.switch()
        assert (done.last_switchover.source, done.active) == (before.active, before.standby)
        for each in (orders, before, done):
            check_attributes(each)


def test_a_group_moves_between_two_sites() -> None:
    file = {
        "datacenter": "paris",
        "hosts": [{"name": "cna-{}", "count": 2, **HOST}],
        "vms": [{"name": "web-{}", "count": 2, **VM}],
        "second_site": {"name": "lyon"},
    }
    with Datacenter.simulate(file) as dc:
        dc.wait_until(lambda: all(each.other_answers for each in dc.sites.status().sites))
        dc.run(5)
        group = dc.sites.protect("shop", "web-*", every="1m", order=dc.vms["web-2"])
        assert (group.state, group.copied_to, group.order) == ("protected", "lyon", ["web-2"])
        assert group.test().kind == "test"
        check_attributes(group.fail_over())
        assert dc.sites["lyon"].vms["web-1"].state == "running"
        with pytest.raises(Refused, match="already served by lyon"):
            group.fail_over()
        with pytest.raises(FusionError):
            group.discard(at="lyon")
        group.fail_back(wait=False).wait()
        assert dc.sites.groups["shop"].served_by == "paris"
        check_attributes(dc.sites.status())
        group.unprotect()
        assert sorted(dc.sites.unpair()) == ["lyon", "paris"]
        assert dc.sites.pair("lyon").other == "lyon"
        with pytest.raises(Refused, match="simulated"):
            dc.sites.pair("rome")


def test_the_status_of_many_vms() -> None:
    vms = [{"name": "web-{}", "count": 260, **VM, "mhz": 100, "memory": "256MiB"}]
    with Datacenter.simulate({"datacenter": "many", "hosts": FILE["hosts"], "vms": vms}) as dc:
        assert len(dc.status().vms) == 260


def test_a_second_switch_and_gpus() -> None:
    nics = [{"name": name, "link": "10Gbit/s"} for name in ("eth0", "eth1")]
    host = {"name": "cna-1", **HOST, "nics": nics, "gpus": {"model": "a40", "shared": 1}}
    with Datacenter.simulate({**SMALL, "hosts": [host]}) as dc:
        [first] = dc.net.switches
        first.set(uplinks="eth0")
        second = dc.net.switches.add("backup", uplinks=["eth1"], vlans=[10, "20-30"])
        assert (second.uplinks, second.vlans) == (["eth1"], "10,20-30")
        second.remove()
        assert "backup" not in dc.net.switches
        assert [each.model for each in dc.hosts.gpus()] == ["a40"]


def test_a_group_is_recovered_from_a_lost_site() -> None:
    group = {"name": "shop", "vms": "web-*", "every": "1m"}
    file = {**SMALL, "second_site": {"name": "lyon"}, "site_groups": [group]}
    with Datacenter.simulate(file) as dc:
        dc.wait_until(lambda: "shop" in dc.sites.groups)
        shop, lyon = dc.sites.groups["shop"], dc.sites["lyon"]
        dc.wait_until(lambda: shop.state == "protected")
        with dc.fault("site_loss", dc.name):
            dc.run("1m")
            assert shop.fail_over(force=True).kind == "forced"
            assert lyon.status().site_groups[0].served_by == "lyon"
        dc.wait_until(lambda: shop.state == "overtaken")
        assert shop.discard() == dc.name
