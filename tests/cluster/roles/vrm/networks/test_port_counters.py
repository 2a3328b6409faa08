"""Counters of ports at the VRM: the highest ones count, and rates follow reports."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from cluster.roles.vrm.networks.port_counters import ReportedCounters
from cluster.rpc import figures
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import registry_pb2
from fusion.errors import InvalidInput
from fusion.networks import port_rates

INTERVAL_S = 5.0


class Vrm:
    """Counters of a VRM, with a clock under control of the test."""

    def __init__(self) -> None:
        self.now_s, self.vms = 100.0, {vm: SimpleNamespace(name=f"web-{vm}") for vm in range(1, 40)}
        self.heard_s = np.array([0.0])  # last heartbeat of the only host
        self.hosts = {"cna-01": SimpleNamespace(reachable=True)}
        core: Any = SimpleNamespace(
            clock=SimpleNamespace(now=lambda: self.now_s),
            interval_s=INTERVAL_S,
            inventory=SimpleNamespace(
                vms=self.vms,
                known_host=self.hosts.get,
                vm_figures=SimpleNamespace(host_row=np.zeros(64, np.int64)),
                host_figures=SimpleNamespace(last_report_s=self.heard_s),
            ),
        )
        self.counters = ReportedCounters(core)

    def report(self, after_s: float, *, steady: bool = False, **sent_bytes: float) -> None:
        """Report the ports named ``vm1_0`` after some time."""
        self.now_s += after_s
        self.heard_s[:] = self.now_s
        ports = [tuple(map(int, name.removeprefix("vm").split("_"))) for name in sent_bytes]
        zeros = [0.0] * len(ports)
        self.counters.apply(
            registry_pb2.PortRows(
                vm_number=[vm for vm, _ in ports],
                vnic=[vnic for _, vnic in ports],
                counters=figures.to_message([*sent_bytes.values()], *[zeros] * 4),
                steady=[True] * len(ports) if steady else (),
            )
        )

    def rates(self) -> dict[int, float]:
        """Return the bytes per second that each VM sends."""
        use = self.counters.use()
        return dict(zip(use.vm.tolist(), use.rates[0].tolist(), strict=True))

    def continued(self, vm: int) -> dict[int, float]:
        """Return the bytes with which a VM continues, by network card."""
        found = self.counters.states(SimpleNamespace(number=vm))  # type: ignore[arg-type]
        return {state.vnic: state.counters.sent_bytes for state in found}


@pytest.fixture
def vrm() -> Vrm:
    return Vrm()


def test_a_vm_continues_with_its_highest_counters(vrm: Vrm) -> None:
    vrm.report(0, vm1_0=10, vm1_11=20, vm2_0=30)
    vrm.report(1, vm1_0=15)
    vrm.report(1, vm1_0=12)  # late, from the host that the VM left
    assert vrm.continued(1) == {0: 15, 11: 20}
    assert vrm.continued(2) == {0: 30}
    assert vrm.continued(3) == {}


def test_rates_are_those_of_the_last_intervals(vrm: Vrm) -> None:
    for beat in range(1, 8):
        vrm.report(INTERVAL_S, vm1_0=1000 * beat, **{"vm2_0": 500} if beat == 1 else {})
        vrm.now_s += 0.1
        if beat > 3:
            assert vrm.rates() == {1: 200, 2: 0}
        vrm.now_s -= 0.1
    vrm.now_s += 3 * INTERVAL_S
    assert vrm.rates() == {1: 0, 2: 0}


def test_a_load_has_the_highest_rate_so_far(vrm: Vrm) -> None:
    total = 0.0
    for sent_bytes in (0.0, 100.0, 500.0, 50.0):
        total += sent_bytes
        vrm.report(INTERVAL_S, vm1_0=total)
        vrm.counters.use()  # readers change nothing
        vrm.report(0.1, vm1_0=total)  # a prompt report
    load = vrm.counters.port_loads([SimpleNamespace(number=1)])["web-1.0"]
    assert load.sent_bps == pytest.approx(8 * 50 / INTERVAL_S, rel=0.03)
    assert load.peak_bps == pytest.approx(8 * 500 / INTERVAL_S, rel=0.03)


def test_a_steady_rate_remains_as_long_as_its_host_reports(vrm: Vrm) -> None:
    for beat in range(3):
        vrm.report(INTERVAL_S, vm1_0=1000 * beat, steady=True)
    for _ in range(8):
        vrm.report(INTERVAL_S)
        assert vrm.rates() == {1: 200}
    vrm.now_s += 3 * INTERVAL_S
    assert vrm.rates() == {1: 0}
    vrm.report(0, vm1_0=2000)
    assert vrm.rates() == {1: 0}


def test_the_first_report_to_a_new_vrm_is_no_burst(vrm: Vrm) -> None:
    vrm.report(0, vm1_0=1e12)
    assert vrm.rates() == {1: 0}
    vrm.report(INTERVAL_S, vm1_0=1e12 + 100)
    assert vrm.rates() == {1: 20}


def test_ports_of_deleted_vms_are_forgotten(vrm: Vrm, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(port_rates, "MANY_PORTS", 2)
    for vm in range(1, 40):
        vrm.report(1, **{f"vm{vm}_0": vm})
        if vm > 1:
            del vrm.vms[vm]
    assert len(vrm.rates()) < 10
    assert vrm.continued(1) == {0: 1}


def test_uplinks_of_silent_hosts_are_left_out(vrm: Vrm) -> None:
    for sent_bps in (5.0, 9.0, 7.0):
        loads = figures.to_message([sent_bps], [1.0], [1e9])
        rows = registry_pb2.UplinkRows(host=["cna-01"], nic=["eth0"], loads=loads)
        vrm.counters.apply(registry_pb2.PortRows(uplinks=rows))
    load = pb.NetworkLoad(sent_bps=7.0, received_bps=1.0, peak_bps=9.0)
    assert vrm.counters.uplink_loads() == {("cna-01", "eth0"): load}
    vrm.hosts["cna-01"].reachable = False
    assert vrm.counters.uplink_loads() == {}


def test_contradictory_columns_are_refused(vrm: Vrm) -> None:
    for rows in (
        registry_pb2.PortRows(vm_number=[1], counters=bytes(40)),
        registry_pb2.PortRows(vm_number=[1], vnic=[0], counters=bytes(39)),
        registry_pb2.PortRows(uplinks=registry_pb2.UplinkRows(host=["cna-01"], nic=["eth0"])),
    ):
        with pytest.raises(InvalidInput, match="differ in length"):
            vrm.counters.apply(rows)
    assert vrm.rates() == {}
