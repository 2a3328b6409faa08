"""Requests between VMs, as their senders measure them through moves and failures."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster.roles.agent.traffic.batch import Ends, column
from cluster.rpc.v1 import network_pb2, vrm_pb2
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import HostTrafficStub, TrafficReportsStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from fusion.networks.traffic.specification import RequestSpec, Traffic, pairs
from tests.support.switched_datacenter import switched_trial
from tests.support.trial import STORED_PLAN, run_trial, seeds_from, trials
from tests.support.vm_traffic import VmTraffic, traffic_datacenter, vm_traffic

SEEDS = seeds_from(1, 2)
REFUSE = network_pb2.SecurityRule(direction="in", protocol="tcp", ports="80", refuse=True)
ALLOW = network_pb2.SecurityRule(direction="in", protocol="tcp", ports="80")

#: Pause of the guest, its announcement, and the interval of requests. Without announcements,
#: requests are repeated 0.2 s after they were sent.
LONGEST_MOVE_S = 0.24


def test_every_request_is_answered() -> None:
    with vm_traffic() as traffic:
        before = traffic.read()
        traffic.place.wait(60.0)
        after = traffic.read()
        for name in ("there", "back"):
            assert after[name].requests - before[name].requests == pytest.approx(600, abs=1)
            assert after[name].lost == 0
            assert 0.0002 < after[name].latency_p50_s < after[name].latency_p99_s < 0.002
            assert after[name].longest_gap_s < 0.11
            assert not after[name].gaps


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("vm", ["web-1", "web-2"])
def test_a_migration_loses_no_request(vm: str, seed: int) -> None:
    with vm_traffic(seed=seed) as traffic:
        before = traffic.read()
        for _ in range(2):  # there and back, where the old host knows older locations
            traffic.migrate(vm)
            traffic.place.wait(3.0)
        after = traffic.read()
        for name in ("there", "back"):
            assert after[name].lost == 0
            assert after[name].longest_gap_s < LONGEST_MOVE_S
            assert after[name].answered > before[name].answered + 50


@pytest.mark.parametrize("seed", SEEDS)
def test_the_death_of_a_host_is_a_gap_of_those_that_send_to_its_vms(seed: int) -> None:
    with vm_traffic(seed=seed) as traffic:
        if traffic.host_of("web-1") == traffic.host_of("web-2"):
            traffic.migrate("web-2")
        before, host = traffic.read(), traffic.host_of("web-2")
        traffic.place.world.kill_host(host)
        traffic.place.wait(5.0)
        traffic.place.settle()
        traffic.place.wait(3.0)
        after = traffic.read()
        (gap,) = after["there"].gaps
        assert gap.to_s - gap.from_s == pytest.approx(after["there"].longest_gap_s)
        assert after["there"].longest_gap_s > 9.0
        assert after["there"].lost >= 8
        # The other sender died itself: its results until then were reported in time.
        assert after["back"].answered > before["back"].answered - 60
        assert after["back"].longest_gap_s < 1.0
        assert traffic.flows("there")
        assert traffic.flows("back")


@pytest.mark.parametrize("seed", SEEDS)
def test_hosts_find_a_vm_that_moved_when_the_vrm_died(seed: int) -> None:
    with vm_traffic(seed=seed) as traffic:
        place, start = traffic.place, traffic.host_of("web-2")
        order = vrm_pb2.MigrateVmOrder(vm="web-2", host=traffic.other_host("web-2"))
        place.ask(lambda: place.vrm.MigrateVm(order))
        there = place.world.agent(order.host)
        assert there is not None
        place.wait(0.05)
        place.world.kill_vrm()
        place.until(lambda: "web-2" in there.switches.vms, "the arrival of web-2")
        place.wait(20.0)
        place.world.run(place.world.start_vrm())
        place.settle()
        assert traffic.host_of("web-2") != start
        after = traffic.read()
        for name in ("there", "back"):
            assert (after[name].lost, len(after[name].gaps)) == (0, 0)
            assert after[name].longest_gap_s < LONGEST_MOVE_S


def test_senders_find_a_restarted_vm_without_the_vrm() -> None:
    """The VRM dies right after it has placed the VM on another host."""
    with vm_traffic() as traffic:
        place, world = traffic.place, traffic.place.world
        if traffic.host_of("web-1") == traffic.host_of("web-2"):
            traffic.migrate("web-2")
        first = traffic.host_of("web-2")
        others = [host for host in place.host_states() if host != first]
        world.kill_host(first)

        def restarted() -> bool:
            return any("web-2" in world.agent(host).switches.vms for host in others)

        place.until(restarted, "a restart")
        world.kill_vrm()
        place.wait(30.0)
        back_s = world.clock.now()
        world.run(world.start_vrm())
        place.settle()
        place.wait(12.0)  # hosts report their results
        (gap,) = traffic.read()["there"].gaps
        assert 0 < gap.to_s < back_s - 15.0


def test_a_vm_without_a_lease_neither_sends_nor_answers() -> None:
    with vm_traffic() as traffic:
        if traffic.host_of("web-1") == traffic.host_of("web-2"):
            traffic.migrate("web-2")
        host, wires = traffic.host_of("web-2"), traffic.place.world.wires
        links = [(host, "san-1", Plane.STORAGE), ("san-1", host, Plane.STORAGE)]
        for link in links:
            wires.cut(*link)
        traffic.place.wait(15.0)
        before = traffic.read()
        assert not traffic.flows("there")
        after = traffic.read()
        assert after["there"].lost > before["there"].lost
        assert after["back"].requests == before["back"].requests
        for link in links:
            wires.mend(*link)
        traffic.place.wait(10.0)
        assert traffic.flows("there")
        assert traffic.flows("back")
        assert traffic.read()["back"].longest_gap_s < 1.0


def test_a_host_that_hung_beyond_its_leases_answers_nothing() -> None:
    with vm_traffic() as traffic:
        if traffic.host_of("web-1") == traffic.host_of("web-2"):
            traffic.migrate("web-2")
        world, host = traffic.place.world, traffic.host_of("web-2")
        agent, process = world.agent(host), world.supply.process(host)
        assert agent is not None
        assert agent.traffic is not None
        assert process is not None
        leased: list[bool] = []

        def follow(ends: Ends, _: object) -> None:
            leased.extend(copy.leased(world.clock.now()) for copy in ends.copies)

        agent.traffic.receivers.answered.follow(follow)
        traffic.place.wait(1.0)
        answered = len(leased)
        process.hang()
        traffic.place.wait(9.5)
        process.wake()
        traffic.place.wait(3.0)
        assert answered > 0
        assert all(leased)
        traffic.place.settle()
        assert traffic.flows("there")


def test_a_wrong_rule_is_a_gap_until_it_is_corrected() -> None:
    with vm_traffic() as traffic:
        traffic.set_rules(REFUSE)
        assert not traffic.flows()
        traffic.place.wait(5.0)
        assert traffic.read()["there"].gaps[-1].to_s == -1.0  # it lasts
        traffic.set_rules(ALLOW)
        assert traffic.flows()
        (gap,) = traffic.read()["there"].gaps
        assert gap.to_s - gap.from_s > 6.0


def test_a_closed_port_is_a_gap_for_both_directions() -> None:
    with vm_traffic() as traffic:
        host = traffic.place.world.agent(traffic.host_of("web-2"))
        assert host is not None
        number = host.switches.number_of("web-2")
        assert number is not None
        host.switches.set_active(number, active=False)
        assert not traffic.flows("there")
        assert not traffic.flows("back")
        host.switches.set_active(number, active=True)
        assert traffic.flows("there")
        assert traffic.flows("back")


def fail_uplinks(traffic: VmTraffic, *nics: str) -> Callable[[], None]:
    """Let uplinks of the host of ``web-2`` fail; return a function that repairs them."""
    host = traffic.host_of("web-2")
    agent = traffic.place.world.agent(host)
    assert agent is not None
    for nic in nics:
        agent.networks.links.set_uplink(host, nic, 0.0)

    def repair() -> None:
        for nic in nics:
            agent.networks.links.set_uplink(host, nic, 1.0)

    return repair


def test_one_of_two_uplinks_fails_without_a_lost_request() -> None:
    with vm_traffic() as traffic:
        if traffic.host_of("web-1") == traffic.host_of("web-2"):
            traffic.migrate("web-2")
        before = traffic.read()["there"].requests
        repair = fail_uplinks(traffic, "eth0")
        traffic.place.wait(10.0)
        repair()
        traffic.place.wait(10.0)
        for found in traffic.read().values():
            assert found.lost == 0
            assert found.longest_gap_s < LONGEST_MOVE_S
            assert found.requests > before + 150
        repair = fail_uplinks(traffic, "eth0", "eth1")
        assert not traffic.flows("there")
        assert not traffic.flows("back")
        repair()
        assert traffic.flows("there")


def test_a_second_failure_during_the_first() -> None:
    """The receiver's new host dies, too, while the sender is cut off from the VRM and moves."""
    with vm_traffic(traffic_datacenter(hosts=5)) as traffic:
        place, world = traffic.place, traffic.place.world
        if traffic.host_of("web-1") == traffic.host_of("web-2"):
            traffic.migrate("web-2")
        first = traffic.host_of("web-2")
        world.kill_host(first)
        place.until(lambda: traffic.host_of("web-2") not in ("", first), "a restart")
        second = traffic.host_of("web-2")
        if traffic.host_of("web-1") != second:
            traffic.migrate("web-1")
        sender = traffic.host_of("web-1")
        world.wires.cut(sender, VRM, Plane.MANAGEMENT)
        if second != sender:
            world.kill_host(second)
        place.wait(2.0)
        world.wires.mend(sender, VRM, Plane.MANAGEMENT)
        place.wait(10.0)
        place.settle()
        assert traffic.flows("there")
        assert traffic.flows("back")


def test_messages_without_sense_are_refused() -> None:
    wrong = "INVALID_ARGUMENT"
    messages: list[tuple[str, Any, str]] = [
        ("Exchange", pb.ExchangeRequest(pair=b"123", epoch=b"1234"), wrong),
        ("Exchange", pb.ExchangeRequest(pair=column([7]), epoch=column([1])), wrong),
        ("Exchange", pb.ExchangeRequest(pair=column([0, 1]), epoch=column([1])), wrong),
        ("AnnouncePeers", pb.AnnouncePeersRequest(peers=[pb.Peer(host="x")]), "NOT_FOUND"),
        ("ReportResults", pb.ReportResultsRequest(results=pb.Results(pair=[1])), wrong),
    ]
    with vm_traffic() as traffic:
        network = traffic.place.world.network("stranger")
        host = HostTrafficStub(network.channel("cna-01", Plane.SERVICE))
        vrm = TrafficReportsStub(network.channel(VRM))

        async def send(method: str, message: Any) -> None:
            await getattr(vrm if method == "ReportResults" else host, method)(message)

        for method, message, code in messages:
            with pytest.raises(grpc.aio.AioRpcError) as refused:
                traffic.place.world.run(send(method, message))
            assert refused.value.code().name == code, message
            assert traffic.flows()


def test_peers_of_any_number_share_a_message() -> None:
    """Every VM sends to another one; some are in other VLANs, and get no answer."""
    names = ("web-1", "web-2", "db", "plain")
    requests = [
        RequestSpec(f"{sender}>{receiver}", sender, receiver, 80)
        for sender in names
        for receiver in names
        if sender != receiver
    ]
    with vm_traffic(traffic_datacenter(*requests)) as traffic:
        traffic.place.wait(5.0)
        answered = {name for name, found in traffic.read().items() if found.answered}
        assert answered == {"web-1>web-2", "web-2>web-1"}


@pytest.mark.parametrize("seed", range(1, 1 + trials(1)))
def test_random_faults_and_changes_break_nothing(seed: int) -> None:
    """All VMs send to another one; those in other VLANs get no answer."""
    plain = switched_trial()
    names = [planned.spec.name for planned in plain.vms]
    requests = [
        RequestSpec("ring", *ends, 80, every_s=0.5, time_limit_s=1.0)
        for ends in pairs(names, names)
    ]
    datacenter = replace(plain, traffic=Traffic(tuple(requests)))
    trial = run_trial(seed, datacenter, plan=STORED_PLAN, aimed=seed % 2 == 0)
    assert not trial.found
