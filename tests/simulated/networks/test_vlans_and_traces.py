"""A wrong or missing VLAN cuts VMs off, and traces show where packets end and why."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster import Datacenter
from cluster.api.errors import NotFound
from tests.simulated.networks.test_port_views import FILE, Step, restart_vrm, unanswered

#: The second switch lacks the VLAN of db.
TWO_SWITCHES = FILE | {
    "hosts": [FILE["hosts"][0] | {"nics": [{"name": "eth0"}, {"name": "eth1"}]}],
    "networks": FILE["networks"]
    | {
        "physical_switches": [
            {"name": "a", "racks": ["r1"]},
            {"name": "b", "racks": ["r1"], "connected_to": ["a"], "vlans": "10"},
        ]
    },
}


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(FILE, seed=1) as dc:
        dc.run(5)
        yield dc


@pytest.mark.parametrize("vlan", [0, 20, 77])
@pytest.mark.parametrize("part", ["port_groups", "subnets"])
def test_another_vlan_cuts_a_group_off_until_it_is_set_back(dc, part, vlan) -> None:
    getattr(dc.net, part)["web"].set(vlan=vlan)
    restart_vrm(dc)
    dc.run(5)
    assert unanswered(dc) == {"web-1", "web-2"}
    assert dc.net.ports["web-1"].state == "wrong-vlan"
    assert "back to VLAN 10" in dc.net.port_groups["web"].problem
    assert dc.net.trace("web-1", "web-2", port=80).reached
    assert "port is in the wrong VLAN" in dc.net.trace("web-1", "db.0", port=80).dropped

    getattr(dc.net, part)["web"].set(vlan=10)
    dc.run(5)
    assert not unanswered(dc)
    assert (dc.net.port_groups["web"].problem, dc.net.port_groups["web"].vlans) == (None, None)


def test_a_new_group_keeps_its_vlan_in_a_saved_state(dc, tmp_path) -> None:
    dc.net.ports["web-1"].set(port_group=dc.net.port_groups.add("new", vlan=30))
    dc.run(5)
    assert not unanswered(dc)
    dc.net.port_groups["new"].set(vlan=31)
    dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as later:
        later.run(20)
        assert unanswered(later) == {"web-1"}
        later.net.port_groups["new"].set(trunk="5,30")
        later.run(5)
        assert not unanswered(later)


def test_a_vlan_that_a_standby_switch_lacks_is_named() -> None:
    with pytest.warns(RuntimeWarning, match="VLAN 20 of port group db is missing on b"):
        dc = Datacenter.simulate(TWO_SWITCHES, seed=1)
    with dc:
        dc.run(5)
        dc.fault("switch_down", "a")
        dropped = dc.net.trace("client", "db.0", port=80).dropped
        assert dropped == "Dropped at h1, because switch b does not carry VLAN 20 to host h1."
        dc.run(5)
        assert unanswered(dc) == {"db"}
        (account,) = dc.status().accounts
        assert "switch b does not carry VLAN 20" in str(account.phases[-1].to_dict())


def fault(*words: str, **parameters: object) -> Step:
    return lambda dc: dc.fault(*words, **parameters)


@pytest.mark.parametrize(
    ("step", "source", "destination", "place", "dropped"),
    [
        (fault("host_crash", "h2"), "client", "web-2", "h2 eth0", "h2, because host h2 is down"),
        (fault("host_hang", "h2"), "web-1", "web-2", "h2 eth0", "h2, because host h2 is down"),
        (fault("power_off", "h2"), "web-2", "web-1", "web-2.0", "web-2: host h2 is down"),
        (fault("reboot", "h1"), "web-1", "db.1", "web-1.0", "web-1: host h1 is down"),
        (fault("switch_down", "r1"), "web-1", "web-2", "h1", "h1, because host h1 has no"),
        (fault("partition", "h2", planes=["service"]), "client", "web-2", "h2 eth0", "h2, because"),
        (
            lambda dc: dc.net.firewalls.add("h2", "refuse service from any"),
            "client",
            "web-2",
            "h2 eth0",
            "h2, because a host firewall",
        ),
        (
            fault("wrong_vlan", "web-1", vlan=77),
            "web-1",
            "db.0",
            "gateway",
            "the gateway, because web-1's port is in the wrong VLAN",
        ),
        (lambda dc: dc.vms["db"].stop(), "client", "db.0", "core", "switch core, because db is"),
        (
            lambda dc: dc.net.subnets["db"].set(gateway="none"),
            "web-1",
            "db.0",
            "web-1",
            "web-1, because db.0 has VLAN 20, and no subnet",
        ),
    ],
)
def test_a_trace_has_one_drop_point_at_once(dc, *, step, source, destination, place, dropped):
    assert dc.net.trace(source, destination, port=80).reached
    step(dc)
    trace = dc.net.trace(source, destination, port=80)
    assert (trace.reached, trace.ports) == (False, [])
    assert [each.place for each in trace.steps if each.reason] == [place] == [trace.steps[-1].place]
    assert trace.dropped.startswith(f"Dropped at {dropped}")


def test_a_trace_ends_at_a_switch_that_has_links_but_does_not_forward() -> None:
    switches = [it | {"vlans": "0-99"} for it in TWO_SWITCHES["networks"]["physical_switches"]]
    file = TWO_SWITCHES | {"networks": FILE["networks"] | {"physical_switches": switches}}
    with Datacenter.simulate(file, seed=1) as dc:
        dc.run(5)
        dc.fault("switch_down", "a", duration=20, delay=10)
        dc.run(9)
        assert dc.net.trace("web-1", "web-2", port=80).reached
        dc.run(1.1)
        for source in ("web-1", "client"):
            trace = dc.net.trace(source, "web-2", port=80)
            assert [each for each in trace.steps if each.reason] == [trace.steps[-1]]
            assert trace.dropped.endswith("switch a isn't forwarding.")
        dc.run(11)
        assert dc.net.trace("client", "web-2", port=80).reached


def test_a_traced_packet_is_small_enough_for_an_mtu_mismatch(dc) -> None:
    dc.fault("mtu_mismatch", "h2", planes=["service"])
    assert not unanswered(dc)
    assert dc.net.trace("client", "web-2", port=80).reached


def test_a_trace_ends_at_a_late_port_for_as_long_as_requests_do(dc) -> None:
    dc.fault("late_ports", "h2", delay="20s")
    dc.vms["web-1"].migrate("h2")
    dc.run(10)
    assert unanswered(dc) == {"web-1"}
    for ends in (("client", "web-1"), ("web-2", "web-1"), ("web-1", "web-2")):
        dropped = dc.net.trace(*ends, port=80).dropped
        assert dropped == "Dropped at web-1: the port isn't up yet (late_ports)."
    assert dc.net.trace("client", "web-2", port=80).reached  # it was there before
    dc.run(15)
    assert not unanswered(dc)
    assert dc.net.trace("client", "web-1", port=80).reached
    dc.hosts["h2"].crash()
    assert "host h2 is down" in dc.net.trace("client", "web-1", port=80).dropped


def test_a_broadcast_skips_a_dead_host(dc) -> None:
    dc.hosts["h2"].crash()
    assert set(dc.net.trace("web-1", "broadcast").ports) == {"gateway", "db.1"}


def test_a_trace_takes_addresses(dc) -> None:
    assert dc.net.trace("client", dc.net.ports["db.1"].address, port=80).ports == ["db.1"]
    with pytest.raises(NotFound, match=r"no port has the address 10\.9\.9\.9"):
        dc.net.trace("client", "10.9.9.9", port=80)
