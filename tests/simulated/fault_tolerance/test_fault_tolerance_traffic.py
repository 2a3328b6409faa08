"""Requests between VMs of which one is protected: they wait for its checkpoints."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

import pytest

from cluster.roles.agent.vms.output_gate import OutputGate
from cluster.rpc.v1 import capture_pb2, network_pb2, pairs_pb2, pairs_pb2_grpc
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
from fusion.availability.fault_tolerance.settings import PairSettings
from fusion.networks.traffic.specification import RequestSpec
from tests.simulated.bugs.replacing import replaced
from tests.support.protected_datacenter import PROTECTED
from tests.support.vm_traffic import BACK, VmTraffic, traffic_datacenter, vm_traffic

SETTINGS = PairSettings(interval_s=0.05, timeout_s=0.5)

#: Requests are sent every 0.1 s, and again 0.2 s after one without an answer.
GAP_S = SETTINGS.timeout_s + 2 * SETTINGS.interval_s + 0.3


def pair_of(traffic: VmTraffic) -> pairs_pb2.Pair:
    """Return the only pair once it is complete."""
    stub = pairs_pb2_grpc.FaultToleranceStub(traffic.place.world.network("operator").channel("vrm"))

    async def ask() -> pairs_pb2.Pair:
        (pair,) = (await stub.ListPairs(pairs_pb2.ListPairsQuery())).pairs
        return pair

    traffic.place.until(lambda: traffic.place.world.run(ask()).phase == PROTECTED, "a standby")
    return traffic.place.world.run(ask())


@contextmanager
def protected_traffic(*requests: RequestSpec) -> Iterator[VmTraffic]:
    """Yield two VMs that send each other requests; ``web-1`` is protected."""
    plain = traffic_datacenter(*requests, hosts=4)
    vms = [
        replace(planned, spec=replace(planned.spec, fault_tolerance=SETTINGS))
        if planned.spec.name == "web-1"
        else planned
        for planned in plain.vms
    ]
    with vm_traffic(replace(plain, vms=tuple(vms))) as traffic:
        pair_of(traffic)
        traffic.place.wait(1.0)
        yield traffic


@pytest.mark.parametrize("fault", ["kill", "hang"])
def test_a_takeover_loses_no_request(fault: str) -> None:
    with protected_traffic() as traffic:
        before, host = traffic.read(), pair_of(traffic).primary
        process = traffic.place.world.supply.process(host)
        assert process is not None
        if fault == "kill":
            traffic.place.world.kill_host(host)
        else:
            process.hang()
        traffic.place.wait(5.0)
        for name, found in traffic.read().items():
            assert found.lost == 0
            assert found.longest_gap_s < GAP_S
            assert found.answered > before[name].answered + 35
            # Others take less than a millisecond.
            waits_s = before[name].latency_p99_s
            assert SETTINGS.interval_s / 8 < waits_s < 1.2 * SETTINGS.interval_s


def read_ports(traffic: VmTraffic) -> Sequence[capture_pb2.ReadPortUseResponse.PortUse]:
    stub = PortTrafficStub(traffic.place.channel)

    async def ask() -> capture_pb2.ReadPortUseResponse:
        return await stub.ReadPortUse(capture_pb2.ReadPortUseRequest())

    return traffic.place.world.run(ask()).ports


def unseen_bytes(traffic: VmTraffic) -> float:
    """Take ``web-1`` over; return the bytes that it has sent more often than ``web-2`` received
    them. A negative number: its standby does not know of all that its peer was sent.
    """
    traffic.place.world.kill_host(pair_of(traffic).primary)
    traffic.place.wait(2.0)
    traffic.set_rules(network_pb2.SecurityRule(direction="in", protocol="tcp", refuse=True))
    traffic.place.wait(5.0)  # the hosts report their counters
    ports = {used.vm: used.total for used in read_ports(traffic)}
    assert ports["web-2"].received_bytes > 40 * BACK.response_bytes
    return ports["web-1"].sent_bytes - ports["web-2"].received_bytes


def test_a_peer_sees_nothing_that_a_takeover_loses() -> None:
    with protected_traffic(BACK) as traffic:
        assert unseen_bytes(traffic) >= 0.0


def test_answers_that_wait_for_no_checkpoint_are_found() -> None:
    async def pass_output(gate: OutputGate, checkpoint: int) -> None:
        gate.passed += 1

    with (
        protected_traffic(BACK) as traffic,
        replaced(OutputGate, "pass_output", lambda _: pass_output),
    ):
        traffic.place.wait(1.0)
        assert unseen_bytes(traffic) < 0.0
