"""Mistakes at the ports of VMs, and ports that are activated late, in the simulated world."""

from __future__ import annotations

from itertools import product

import pytest

from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.runtime.parties import VRM
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LateActivation, NetworkHog, WrongVlan
from tests.simulated.networks.test_uplinks import Struck, fault, strike

Kind = FaultKind

MISTAKES = {
    Kind.CLOSED_PORT: (None, "port-down"),
    Kind.WRONG_VLAN: (WrongVlan(vlan=666.0), "other-vlan"),
    Kind.BLOCKED_CLIENTS: (None, "security-rule"),
}


@pytest.mark.parametrize(("vm", "kind"), [*product(("web-1", "db", "plain"), MISTAKES)])
def test_a_mistake_is_an_outage_of_one_vm_whose_cause_is_traced(kind: Kind, vm: str) -> None:
    def check(struck: Struck) -> None:
        parameters, reason = MISTAKES[kind]
        struck.suffer(fault(kind, vm, 1.0, 6.0, parameters))
        struck.at(4.0)
        assert struck.traced(vm) == reason
        assert struck.traced("web-2") == ""
        assert struck.lost(vm, 3.1, 5.9) > 3
        assert struck.lost("web-2", 0.0, 9.0) == 0
        assert struck.lost(vm, 8.0, 10.0) == 0
        assert struck.traced(vm) == ""

    strike(check)


def test_mistakes_overlap_and_outlast_the_vrm() -> None:
    def check(struck: Struck) -> None:
        struck.suffer(
            fault(Kind.CLOSED_PORT, "web-1 db", 1.0, 20.0),
            fault(Kind.CLOSED_PORT, "web-1", 2.0, 6.0),
            fault(Kind.WRONG_VLAN, "web-1", 3.0, 30.0, WrongVlan()),
            fault(Kind.VRM_CRASH, VRM, 10.0, 14.0),
            fault(Kind.VRM_CRASH, VRM, 18.0, 25.0),
        )
        struck.at(8.0)
        assert struck.traced("web-1") == "port-down"
        struck.at(17.0)
        assert struck.traced("web-1") == "port-down"
        assert struck.lost("db", 3.0, 24.0) > 20
        struck.at(29.0)
        assert struck.traced("web-1") == "other-vlan"
        assert struck.lost("db", 28.0, 29.5) == 0
        struck.at(33.0)

    strike(check)


def test_an_operator_changes_a_port_beside_the_mistake() -> None:
    def check(struck: Struck) -> None:
        stub = NetworksStub(struck.world.network("operator").channel(VRM))

        async def closed(down: bool) -> None:
            await stub.SetPort(pb.SetPortRequest(name="web-1", down=down))

        struck.suffer(fault(Kind.CLOSED_PORT, "web-1", 1.0, 5.0))
        struck.at(2.0)
        struck.world.run(closed(True))
        struck.at(7.0)
        assert struck.traced("web-1") == "port-down"
        struck.world.run(closed(False))
        assert struck.traced("web-1") == ""

    strike(check)


def test_ports_of_a_vm_that_arrives_are_activated_late() -> None:
    def check(struck: Struck) -> None:
        place = struck.place
        to = next(host for host in place.host_states() if host != struck.host)
        late = LateActivation(delay_s=4.0)
        struck.suffer(fault(Kind.LATE_PORTS, to, 0.5, 60.0, late))
        struck.at(1.0)
        order = vrm_pb2.MigrateVmOrder(vm="web-1", host=to)
        place.order(lambda: place.vrm.MigrateVm(order))
        moved_s = struck.world.loop.now_s - struck.began_s
        assert struck.lost("web-1", moved_s + 0.1, moved_s + 2.5) > 2
        assert struck.lost("web-1", moved_s + 5.0, moved_s + 7.0) == 0
        struck.at(61.0)

    strike(check)


def test_ports_work_at_once_when_a_delay_ends() -> None:
    def check(struck: Struck) -> None:
        place = struck.place
        to = next(host for host in place.host_states() if host != struck.host)
        struck.suffer(fault(Kind.LATE_PORTS, to, 0.5, 9.0, LateActivation(delay_s=1000.0)))
        struck.at(1.0)
        order = vrm_pb2.MigrateVmOrder(vm="web-1", host=to)
        place.order(lambda: place.vrm.MigrateVm(order))
        assert struck.lost("web-1", 9.6, 12.0) == 0

    strike(check)


def test_a_noisy_guest_fills_the_uplinks_of_its_hosts() -> None:
    def check(struck: Struck) -> None:
        place = struck.place
        away = next(host for host in place.host_states() if host != struck.host)
        hog = NetworkHog(rate_bps=20e9)
        struck.suffer(
            fault(Kind.GUEST_NETWORK_HOG, "web-1", 1.0, 30.0, hog),
            fault(Kind.GUEST_NETWORK_HOG, "web-1", 3.0, 8.0, hog),
        )

        def sent_bps(host: str) -> float:
            loads = struck.world.agent(host).networks.rates.uplink_loads()
            return sum(sent for name, _, sent, *_ in zip(*loads, strict=True) if name == host)

        for at_s in (2.0, 5.0, 10.0):
            struck.at(at_s)
            assert sent_bps(struck.host) == pytest.approx(10e9, rel=0.01)
        order = vrm_pb2.MigrateVmOrder(vm="web-1", host=away)
        place.order(lambda: place.vrm.MigrateVm(order))
        place.wait(1.0)
        assert (sent_bps(struck.host), sent_bps(away)) == (0.0, pytest.approx(10e9, rel=0.01))
        struck.at(31.0)
        assert sent_bps(away) == 0.0

    strike(check)
