"""Requests between VMs, as their senders measure them through moves and failures."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster import Datacenter, Traffic
from cluster.roles.agent.traffic.batch import Ends, column
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import HostTrafficStub, TrafficReportsStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from fusion import spec
from fusion.networks.gateway import gateway_uplink
from fusion.networks.switching.config import Cable, HostSwitch, Uplink, Wiring
from fusion.settings import traffic as specification
from fusion.settings.traffic import RequestSpec, pairs
from fusion.spec import Nic
from tests.support.networks.switched_datacenter import SWITCH, switched_trial, web_datacenter
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.simulations import settle, simulate, world_of
from tests.support.worlds.trial import STORED_PLAN, run_trial

REFUSE, ALLOW = "refuse tcp 80 from any", "allow tcp 80 from any"

#: Pause of the guest, its announcement, and the interval of requests. Without announcements,
#: requests are repeated 0.2 s after they were sent.
LONGEST_MOVE_S = 0.24


#: Every 100 ms in both directions, so that each VM is a sender and a receiver.
THERE = RequestSpec("there", "web-1", "web-2", 80, every_s=0.1, time_limit_s=1.0)
BACK = RequestSpec("back", "web-2", "web-1", 80, every_s=0.1, time_limit_s=1.0)


def traffic_datacenter(*requests: RequestSpec, hosts: int = 3) -> spec.Datacenter:
    """Return ``web_datacenter`` with ``requests`` (by default between its web servers), and no
    clients. Each host has two uplinks, to two physical switches.
    """
    plain = web_datacenter(hosts)
    assert plain.network is not None
    uplinks = Uplink("eth0", "core"), Uplink("eth1", "spare")
    switches = [HostSwitch(host.name, SWITCH, uplinks) for host in plain.hosts]
    wiring = Wiring(
        ("core", "spare"),
        (Cable(("core", "spare")),),
        (*switches, gateway_uplink(SWITCH, "core")),
    )
    nics = tuple(Nic(uplink.nic, 10e9) for uplink in uplinks)
    return replace(
        plain,
        hosts=tuple(replace(host, nics=nics) for host in plain.hosts),
        clients=(),
        traffic=specification.Traffic(requests or (THERE, BACK)),
        network=replace(plain.network, wiring=wiring),
    )


@contextmanager
def vm_traffic(described: spec.Datacenter | None = None, seed: int = 1) -> Iterator[Datacenter]:
    """Yield a datacenter whose VMs have exchanged requests for some seconds."""
    with simulate(described or traffic_datacenter(), seed) as dc:
        dc.run(5.0)
        yield dc


def results(dc: Datacenter) -> dict[str, Traffic]:
    return {each.name: each for each in dc.net.traffic()}


def flows(dc: Datacenter, name: str = "there") -> bool:
    """Return whether any request is answered in the next two seconds."""
    dc.run(1.0)  # answers under way
    before = results(dc)[name].answered
    dc.run(2.0)
    return results(dc)[name].answered > before


def other_host(dc: Datacenter, vm: str) -> str:
    """Return a host without ``vm`` that works."""
    return next(h.name for h in dc.hosts if h.name != dc.vms[vm].host and h.state == "normal")


def move(dc: Datacenter, vm: str) -> None:
    dc.vms[vm].migrate(other_host(dc, vm))


def separate(dc: Datacenter) -> None:
    if dc.vms["web-1"].host == dc.vms["web-2"].host:
        move(dc, "web-2")


def test_every_request_is_answered() -> None:
    with vm_traffic() as dc:
        before = results(dc)
        dc.run(60.0)
        after = results(dc)
        for name in ("there", "back"):
            assert after[name].requests - before[name].requests == pytest.approx(600, abs=1)
            assert after[name].lost == 0
            assert 0.0002 < after[name].latency_p50_s < after[name].latency_p99_s < 0.002
            assert after[name].longest_gap_s < 0.11
            assert not after[name].gaps


@pytest.mark.seeds(1)
@pytest.mark.parametrize("vm", ["web-1", "web-2"])
def test_a_migration_loses_no_request(vm: str, seed: int) -> None:
    with vm_traffic(seed=seed) as dc:
        before = results(dc)
        for _ in range(2):  # there and back, where the old host knows older locations
            move(dc, vm)
            dc.run(3.0)
        after = results(dc)
        for name in ("there", "back"):
            assert after[name].lost == 0
            assert after[name].longest_gap_s < LONGEST_MOVE_S
            assert after[name].answered > before[name].answered + 50


@pytest.mark.seeds(1)
def test_the_death_of_a_host_is_a_gap_of_those_that_send_to_its_vms(seed: int) -> None:
    with vm_traffic(seed=seed) as dc:
        separate(dc)
        before, host = results(dc), dc.vms["web-2"].host
        dc.hosts[host].crash()
        dc.run(5.0)
        settle(dc)
        dc.run(3.0)
        after = results(dc)
        (gap,) = after["there"].gaps
        assert gap.to_s - gap.from_s == pytest.approx(after["there"].longest_gap_s)
        assert after["there"].longest_gap_s > 9.0
        assert after["there"].lost >= 8
        # The other sender died itself: its results until then were reported in time.
        assert after["back"].answered > before["back"].answered - 60
        assert after["back"].longest_gap_s < 1.0
        assert flows(dc, "there")
        assert flows(dc, "back")


@pytest.mark.seeds(1)
def test_hosts_find_a_vm_that_moved_when_the_vrm_died(seed: int) -> None:
    with vm_traffic(seed=seed) as dc:
        start, goal = dc.vms["web-2"].host, other_host(dc, "web-2")
        dc.vms["web-2"].migrate(goal, wait=False)
        there = world_of(dc).agent(goal)
        assert there is not None
        dc.run(0.05)
        with dc.fault("vrm_crash"):
            dc.wait_until(lambda: "web-2" in there.switches.vms)
            dc.run(20.0)
        settle(dc)
        assert dc.vms["web-2"].host != start
        after = results(dc)
        for name in ("there", "back"):
            assert (after[name].lost, len(after[name].gaps)) == (0, 0)
            assert after[name].longest_gap_s < LONGEST_MOVE_S


def test_senders_find_a_restarted_vm_without_the_vrm() -> None:
    """The VRM dies right after it has placed the VM on another host."""
    with vm_traffic() as dc:
        world = world_of(dc)
        separate(dc)
        first = dc.vms["web-2"].host
        others = [host.name for host in dc.hosts if host.name != first]
        dc.hosts[first].crash()

        def restarted() -> bool:
            return any("web-2" in world.agent(host).switches.vms for host in others)

        dc.wait_until(restarted)
        with dc.fault("vrm_crash"):
            dc.run(30.0)
            back_s = dc.now
        settle(dc)
        dc.run(12.0)  # hosts report their results
        (gap,) = results(dc)["there"].gaps
        assert 0 < gap.to_s < back_s - 15.0


def test_a_vm_without_a_lease_neither_sends_nor_answers() -> None:
    with vm_traffic() as dc:
        separate(dc)
        with dc.fault("partition", dc.vms["web-2"].host, peers="san-1", planes="storage"):
            dc.run(15.0)
            before = results(dc)
            assert not flows(dc, "there")
            after = results(dc)
            assert after["there"].lost > before["there"].lost
            assert after["back"].requests == before["back"].requests
        dc.run(10.0)
        assert flows(dc, "there")
        assert flows(dc, "back")
        assert results(dc)["back"].longest_gap_s < 1.0


def test_a_host_that_hung_beyond_its_leases_answers_nothing() -> None:
    with vm_traffic() as dc:
        separate(dc)
        world, host = world_of(dc), dc.vms["web-2"].host
        agent, process = world.agent(host), world.supply.process(host)
        assert agent is not None
        assert agent.traffic is not None
        assert process is not None
        leased: list[bool] = []

        def follow(ends: Ends, _: object) -> None:
            leased.extend(copy.leased(world.clock.now()) for copy in ends.copies)

        agent.traffic.receivers.answered.follow(follow)
        dc.run(1.0)
        answered = len(leased)
        process.hang()
        dc.run(9.5)
        process.wake()
        dc.run(3.0)
        assert answered > 0
        assert all(leased)
        settle(dc)
        assert flows(dc, "there")


def test_a_wrong_rule_is_a_gap_until_it_is_corrected() -> None:
    with vm_traffic() as dc:
        dc.net.security_groups["web"].set(REFUSE)
        assert not flows(dc)
        dc.run(5.0)
        assert results(dc)["there"].gaps[-1].to_s is None  # it lasts
        dc.net.security_groups["web"].set(ALLOW)
        assert flows(dc)
        (gap,) = results(dc)["there"].gaps
        assert gap.to_s - gap.from_s > 6.0


def test_a_closed_port_is_a_gap_for_both_directions() -> None:
    with vm_traffic() as dc:
        host = world_of(dc).agent(dc.vms["web-2"].host)
        assert host is not None
        number = host.switches.number_of("web-2")
        assert number is not None
        host.switches.set_active(number, active=False)
        assert not flows(dc, "there")
        assert not flows(dc, "back")
        host.switches.set_active(number, active=True)
        assert flows(dc, "there")
        assert flows(dc, "back")


PORT_FAULTS = {"closed_port": {}, "wrong_vlan": {"vlan": 666}}


@pytest.mark.parametrize("kind", PORT_FAULTS)
@pytest.mark.parametrize("vm", ["web-1", "web-2"])
def test_requests_flow_again_after_a_vm_has_moved_with_a_wrong_port(vm: str, kind: str) -> None:
    """Requests go one way only, so the receiver never misses an answer of the sender."""
    with vm_traffic(traffic_datacenter(THERE)) as dc:
        with dc.fault(kind, vm, **PORT_FAULTS[kind]):
            dc.run(3.0)
            dc.vms[vm].migrate(empty_host(dc))
            assert not flows(dc)
        dc.run(2.0)
        assert flows(dc)


@pytest.mark.parametrize("vm", ["web-1", "web-2"])
def test_requests_flow_once_late_ports_work_even_without_the_vrm(vm: str) -> None:
    with vm_traffic(traffic_datacenter(THERE)) as dc:
        goal = empty_host(dc)
        with dc.fault("late_ports", goal, delay="8s"):
            dc.vms[vm].migrate(goal)
            with dc.fault("vrm_crash"):
                dc.run(20.0)
            settle(dc)
        (gap,) = results(dc)["there"].gaps
        assert 8.0 <= gap.to_s - gap.from_s < 10.0


def empty_host(dc: Datacenter) -> str:
    """Return a host that has neither end of the traffic."""
    taken = {dc.vms[vm].host for vm in ("web-1", "web-2")}
    return next(host.name for host in dc.hosts if host.name not in taken)


def fail_uplinks(dc: Datacenter, *nics: str) -> Callable[[], None]:
    """Let uplinks of the host of ``web-2`` fail; return a function that repairs them."""
    host = dc.vms["web-2"].host
    agent = world_of(dc).agent(host)
    assert agent is not None
    for nic in nics:
        agent.networks.links.set_uplink(host, nic, 0.0)

    def repair() -> None:
        for nic in nics:
            agent.networks.links.set_uplink(host, nic, 1.0)

    return repair


def test_one_of_two_uplinks_fails_without_a_lost_request() -> None:
    with vm_traffic() as dc:
        separate(dc)
        before = results(dc)["there"].requests
        repair = fail_uplinks(dc, "eth0")
        dc.run(10.0)
        repair()
        dc.run(10.0)
        for found in results(dc).values():
            assert found.lost == 0
            assert found.longest_gap_s < LONGEST_MOVE_S
            assert found.requests > before + 150
        repair = fail_uplinks(dc, "eth0", "eth1")
        assert not flows(dc, "there")
        assert not flows(dc, "back")
        repair()
        assert flows(dc, "there")


def test_a_second_failure_during_the_first() -> None:
    """The receiver's new host dies, too, while the sender is cut off from the VRM and moves."""
    with vm_traffic(traffic_datacenter(hosts=5)) as dc:
        world = world_of(dc)
        separate(dc)
        first = dc.vms["web-2"].host
        dc.hosts[first].crash()
        dc.wait_until(lambda: dc.vms["web-2"].host not in (None, first))
        second = dc.vms["web-2"].host
        if dc.vms["web-1"].host != second:
            move(dc, "web-1")
        sender = dc.vms["web-1"].host
        world.wires.cut(sender, VRM, Plane.MANAGEMENT)
        if second != sender:
            dc.hosts[second].crash()
        dc.run(2.0)
        world.wires.mend(sender, VRM, Plane.MANAGEMENT)
        dc.run(10.0)
        settle(dc)
        assert flows(dc, "there")
        assert flows(dc, "back")


def test_messages_without_sense_are_refused() -> None:
    wrong = "INVALID_ARGUMENT"
    messages: list[tuple[str, Any, str]] = [
        ("Exchange", pb.ExchangeRequest(pair=b"123", epoch=b"1234"), wrong),
        ("Exchange", pb.ExchangeRequest(pair=column([7]), epoch=column([1])), wrong),
        ("Exchange", pb.ExchangeRequest(pair=column([0, 1]), epoch=column([1])), wrong),
        ("AnnouncePeers", pb.AnnouncePeersRequest(peers=[pb.Peer(host="x")]), "NOT_FOUND"),
        ("ReportResults", pb.ReportResultsRequest(results=pb.Results(pair=[1])), wrong),
    ]
    with vm_traffic() as dc:
        network = world_of(dc).network("stranger")
        host = HostTrafficStub(network.channel("cna-01", Plane.SERVICE))
        vrm = TrafficReportsStub(network.channel(VRM))

        async def send(method: str, message: Any) -> None:
            await getattr(vrm if method == "ReportResults" else host, method)(message)

        for method, message, code in messages:
            with pytest.raises(grpc.aio.AioRpcError) as refused:
                world_of(dc).run(send(method, message))
            assert refused.value.code().name == code, message
            assert flows(dc)


def test_peers_of_any_number_share_a_message() -> None:
    """Every VM sends to another one; some are in other VLANs, and get no answer."""
    names = ("web-1", "web-2", "db", "plain")
    requests = [
        RequestSpec(f"{sender}>{receiver}", sender, receiver, 80)
        for sender in names
        for receiver in names
        if sender != receiver
    ]
    with vm_traffic(traffic_datacenter(*requests)) as dc:
        dc.run(5.0)
        answered = {name for name, found in results(dc).items() if found.answered}
        assert answered == {"web-1>web-2", "web-2>web-1"}


@pytest.mark.seeds(1)
@pytest.mark.parametrize("aimed", rest_at_night([False, True]), ids=["random", "aimed"])
def test_random_faults_and_changes_break_nothing(aimed: bool, seed: int) -> None:
    """All VMs send to another one; those in other VLANs get no answer."""
    plain = switched_trial()
    names = [planned.spec.name for planned in plain.vms]
    requests = [
        RequestSpec("ring", *ends, 80, every_s=0.5, time_limit_s=1.0)
        for ends in pairs(names, names)
    ]
    datacenter = replace(plain, traffic=specification.Traffic(tuple(requests)))
    trial = run_trial(seed, datacenter, plan=STORED_PLAN, aimed=aimed, busy_until_s=60.0)
    assert not trial.found
