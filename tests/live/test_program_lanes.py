"""Faults of the service plane, as real programs get them without a distributed switch."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import permutations
from uuid import uuid4

import pytest

from cluster.programs.network.features import has_netem
from fusion.errors import Refused
from tests.support.launches.live_launch import becomes, eventually
from tests.support.programs.network_peers import CLIENT, PROGRAM, Peers, launched_peers

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

VMS = ("a", "b", "c")
SERVICE = {"planes": "service"}
FILE = {
    "datacenter": "lanes",
    "heartbeat": {"interval": "500ms", "misses": 20},
    "hosts": [{"name": "cna-{}", "count": 3, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "vms": [
        {"name": vm, "vcpus": 1, "mhz": 1000, "memory": "256MiB", "boot": "100ms"}
        | {"initial_host": f"cna-{number}", "program": PROGRAM}
        for number, vm in enumerate(VMS, start=1)
    ],
}


@pytest.fixture(scope="module")
def peers(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Peers]:
    with launched_peers(tmp_path_factory.mktemp("lanes"), FILE) as launched:
        yield launched


def expect_cut(peers: Peers, *cut: set[str]) -> None:
    pairs = [*permutations(VMS, 2), *((CLIENT, vm) for vm in VMS)]
    expected = {(*pair, "tcp", 80): set(pair) not in cut for pair in pairs}
    becomes(lambda: peers.tried(expected), expected)


def arrived(peers: Peers, sender: str, receiver: str, count: int = 20) -> int:
    """Return how many of ``count`` datagrams arrive."""
    label = uuid4().hex
    peers.ask(sender, "send", receiver, label, count)
    return int(peers.ask(receiver, "counted", label))


def test_a_host_is_cut_off_from_hosts_or_from_clients_and_its_vm_moves_away(peers: Peers) -> None:
    dc = peers.dc
    expect_cut(peers)
    with dc.fault("partition", "cna-1", peers="cna-*", **SERVICE):
        expect_cut(peers, {"a", "b"}, {"a", "c"})
        dc.vms["b"].migrate(to="cna-1")
        expect_cut(peers, {"a", "c"}, {"b", "c"})
        dc.vms["b"].migrate(to="cna-2")
    with dc.fault("partition", "cna-1", peers="gateway"):
        expect_cut(peers, {"a", CLIENT})
    with dc.fault("partition", "cna-1", peers="cna-2", planes="migration"):
        expect_cut(peers)


def test_a_cut_has_a_direction(peers: Peers) -> None:
    with peers.dc.fault("partition", "cna-1", peers="cna-2", direction="out", **SERVICE):
        becomes(lambda: (arrived(peers, "a", "b"), arrived(peers, "b", "a")), (0, 20))


def test_links_flap(peers: Peers) -> None:
    with peers.dc.fault("flapping", "cna-1", peers="cna-2", down="400ms", up="400ms", **SERVICE):
        for count in (0, 20, 0):
            becomes(lambda: arrived(peers, "a", "b"), count)


def test_packets_are_lost_or_come_twice(peers: Peers) -> None:
    with peers.dc.fault("lossy_link", "cna-1", peers="cna-2", loss=0.5, **SERVICE):
        eventually("a loss of one half", lambda: 70 < arrived(peers, "a", "b", 200) < 130)
        becomes(lambda: arrived(peers, "a", "c"), 20)
    with peers.dc.fault("lossy_link", "cna-1", peers="cna-2", duplication=1, **SERVICE):
        becomes(lambda: arrived(peers, "a", "b"), 40)
    becomes(lambda: arrived(peers, "a", "b"), 20)


def test_a_narrow_link_drops_the_excess(peers: Peers) -> None:
    with peers.dc.fault("bandwidth", "cna-1", peers="cna-2", bandwidth="2Mbit/s", **SERVICE):
        # A second of it, and one packet, pass at once.
        eventually("a slow transfer", lambda: peers.ask("a", "transfer", "b", 570_000) > 1)


def test_latency_applies_or_is_refused(peers: Peers) -> None:
    dc = peers.dc
    if has_netem():
        with dc.fault("slow_link", "cna-1", peers="cna-2", latency="100ms", **SERVICE):
            eventually("two round trips", lambda: peers.ask("a", "transfer", "b", 1) > 0.4)
    else:
        with pytest.raises(Refused, match="has no netem"):
            dc.fault("slow_link", "cna-1", peers="cna-2", latency="100ms")
        assert not dc.faults
    dc.fault("slow_link", "cna-1", peers="cna-2", latency="100ms", planes="migration").heal()


def test_a_gateway_without_a_process_does_not_crash(peers: Peers) -> None:
    with pytest.raises(Refused, match="to cut off users, partition the gateway"):
        peers.dc.fault("gateway_crash")
