"""Counters of ports on hosts: reports until they are answered, and moves with VMs."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from cluster.roles.agent.networks.port_counters import PortCounters
from cluster.roles.agent.networks.uplink_use import UplinkUse
from cluster.rpc import figures
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import registry_pb2
from fusion.networks.port_totals import MANY_PORTS
from fusion.networks.shaping.packet_cost import PACKET_BYTES
from fusion.networks.switching.ports import Port

INTERVAL_S = 5.0

#: VM, network card, and its counters.
Rows = dict[tuple[int, int], list[float]]


class Counters(PortCounters):
    """Counters of hosts with the VMs in ``present``, and ``bulk`` bytes by VM."""

    def __init__(self) -> None:
        self.present, self.bulk = [1, 2], dict[int, tuple[float, float]]()
        view = SimpleNamespace(vms=SimpleNamespace())
        group = SimpleNamespace(current_view=lambda: view)
        self.unchanged: Any = None  # use of uplinks, once it stays the same
        self.now_s, self.loads = 0.0, {"eth0": [0.0, 0.0, 1e9], "eth1": [0.0, 0.0, 0.0]}
        context: Any = SimpleNamespace(
            host_group=group,
            switches=SimpleNamespace(
                enabled=True,
                states=[],
                version=0,
                ports=lambda vm: [Port("web.0", "web", "web", "", host="cna-01")],
                uplink=lambda vm, vnic: "eth0",
            ),
            clock=SimpleNamespace(now=lambda: self.now_s),
            interval_s=INTERVAL_S,
        )
        super().__init__(context, self._bulk_now, UplinkUse(context, self._transfers))
        self._view = view
        self.stay(1, 2)

    def stay(self, *vms: int) -> None:
        self._view.vms.number = np.array(vms)

    def _bulk_now(self) -> Any:
        sent, received = np.array([*self.bulk.values()]).reshape(-1, 2).T
        vm = np.array([*self.bulk], np.int64)
        return vm, np.zeros_like(vm), sent, received

    def _transfers(self) -> Any:
        if self.unchanged is not None:
            return self.unchanged
        columns = np.array([*self.loads.values()]).T
        return ["cna-01"] * len(self.loads), [*self.loads], *columns

    def count(self, *ports: tuple[int, int], each: float = 1.0) -> None:
        vm, vnic = np.array(ports, np.int64).T
        counters = [each * k * np.ones(len(ports)) for k in range(1, 6)]
        self.add(vm, vnic, *counters, local=vm == 2)

    def reported(self) -> Rows:
        return rows_of(self.changed_rows())

    def uplinks_reported(self) -> dict[str, list[float]]:
        """Return the reported uplinks, and answer the report."""
        rows = self.changed_rows() or registry_pb2.PortRows()
        self.note_answer()
        loads = figures.from_message(rows.uplinks.loads, 3).T.tolist()
        return dict(zip(rows.uplinks.nic, loads, strict=True))


def rows_of(rows: registry_pb2.PortRows | None) -> Rows:
    if rows is None:
        return {}
    ports = zip(rows.vm_number, rows.vnic, strict=True)
    return dict(zip(ports, figures.from_message(rows.counters, 5).T.tolist(), strict=True))


def states(*vnics: int) -> list[pb.PortState]:
    return [pb.PortState(vnic=vnic) for vnic in vnics]


@pytest.fixture
def counters() -> Counters:
    """Return counters whose uplinks the VRM has already."""
    found = Counters()
    assert [*found.uplinks_reported()] == ["eth0", "eth1"]
    return found


def test_a_report_has_only_what_changed(counters: Counters) -> None:
    assert counters.changed_rows() is None
    counters.count((1, 0), (2, 1), (1, 0))
    assert counters.reported() == {(1, 0): [2, 4, 6, 8, 10], (2, 1): [1, 2, 3, 4, 5]}
    counters.note_answer()
    assert counters.changed_rows() is None
    counters.count((2, 1))
    assert counters.reported() == {(2, 1): [2, 4, 6, 8, 10]}


def test_many_ports_are_reported_at_every_fifth_heartbeat(counters: Counters) -> None:
    counters.unchanged = counters._transfers()
    many = [(vm, 0) for vm in range(1, MANY_PORTS + 2)]
    counters.stay(*range(1, MANY_PORTS + 2))
    counters.count(*many)
    counters.reported()
    reports = []
    for beat in range(1, 12):
        counters.now_s = beat * INTERVAL_S
        counters.count(*many)
        reports.append(len(counters.reported()))
        counters.note_answer()
    assert reports == [len(many), 0, 0, 0, 0, len(many), 0, 0, 0, 0, len(many)]
    counters.now_s += INTERVAL_S
    counters.unchanged, counters.loads["eth1"][2] = None, 1e9
    assert "eth1" in counters.uplinks_reported()  # changes of uplinks do not wait


def test_a_report_without_an_answer_is_repeated(counters: Counters) -> None:
    counters.count((1, 0))
    counters.changed_rows()
    counters.count((2, 0))
    assert [*counters.reported()] == [(1, 0), (2, 0)]
    counters.note_answer()
    counters.count((2, 0))
    counters.report_all()
    assert [*counters.reported()] == [(1, 0), (2, 0)]


def test_bulk_traffic_counts_since_the_last_report(counters: Counters) -> None:
    counters.bulk[1] = (10.0 * PACKET_BYTES, 0.0)
    for _ in range(2):  # the second report shows that it has ended
        assert counters.reported() == {(1, 0): [10 * PACKET_BYTES, 0, 10, 0, 0]}
        counters.note_answer()
    assert counters.changed_rows() is None
    counters.bulk[1] = (10.0 * PACKET_BYTES, 5.0 * PACKET_BYTES)
    counters.count((1, 0))
    totals = [10 * PACKET_BYTES + 1, 5 * PACKET_BYTES + 2, 13, 9, 5]
    assert counters.reported() == {(1, 0): totals}


def test_counters_go_with_their_vm_and_return(counters: Counters) -> None:
    there, leaving = Counters(), states(0, 1)
    counters.bulk[1] = (100.0, 0.0)
    counters.count((1, 1))
    counters.export(1, leaving)
    assert leaving[0].counters.sent_bytes == 100
    there.restore(1, leaving)
    assert there.reported() == counters.reported()  # whichever host reports first
    there.count((1, 1))
    assert there.reported()[1, 1] == [2, 4, 6, 8, 10]
    back = states(0, 1)
    there.export(1, back)
    counters.restore(1, back)
    counters.bulk[1] = (7.0, 0.0)  # since it came back
    assert counters.reported()[1, 0][0] == 107
    assert counters.reported()[1, 1] == [2, 4, 6, 8, 10]


def test_a_vm_never_loses_what_was_counted_here(counters: Counters) -> None:
    counters.count((1, 0), each=5.0)
    last_reported = pb.PortState(vnic=0, counters=pb.PortCounters(sent_bytes=3))
    counters.restore(1, [last_reported, *states(1)])
    assert counters.reported() == {(1, 0): [5, 10, 15, 20, 25]}


def test_ports_of_departed_vms_are_forgotten_once_reported(counters: Counters) -> None:
    for vm in range(1, 40):
        counters.count((vm, 0))
    counters.stay(1)
    counters.changed_rows()
    counters.count((2, 0))
    counters.note_answer()
    counters.report_all()
    assert [*counters.reported()] == [(1, 0), (2, 0)]


def test_ports_without_traffic_have_no_counters(counters: Counters) -> None:
    leaving = states(0)
    counters.export(1, leaving)
    assert leaving == states(0)
    counters.restore(1, leaving)
    assert counters.changed_rows() is None


def test_uplinks_are_reported_when_their_use_changes(counters: Counters) -> None:
    assert counters.uplinks_reported() == {}
    counters.loads["eth1"] = [5.0, 6.0, 1e9]
    counters.changed_rows()  # without an answer
    assert counters.uplinks_reported() == {"eth1": [5.0, 6.0, 1e9]}
    assert counters.uplinks_reported() == {}
    counters.report_all()
    assert [*counters.uplinks_reported()] == ["eth0", "eth1"]


def test_requests_use_the_uplink_of_their_port(counters: Counters) -> None:
    counters.loads["eth0"] = [100.0, 0.0, 1e9]
    counters.count((1, 0), (1, 0), (2, 0), each=50.0)  # that of VM 2 stays on its host
    counters.now_s += INTERVAL_S
    sent_bps = 100.0 + 8 * 100 / INTERVAL_S
    assert counters.uplinks_reported() == {"eth0": [sent_bps, 8 * 200 / INTERVAL_S, 1e9]}
    counters.now_s += 0.1
    assert counters.uplinks_reported() == {}
    counters.now_s += INTERVAL_S
    assert counters.uplinks_reported() == {"eth0": [100.0, 0.0, 1e9]}


def test_steady_transfers_are_reported_seldom(counters: Counters) -> None:
    counters.unchanged = counters._transfers()
    reported = []
    for beat in range(40):
        counters.now_s += INTERVAL_S
        if beat == 25:  # the transfer ends
            counters.unchanged = [*counters.unchanged]
        counters.bulk[1] = (100.0 * min(beat, 24), 0.0)
        rows = counters.changed_rows()
        counters.note_answer()
        if rows is not None and rows.vm_number:
            reported.append((beat, rows_of(rows)[1, 0][0], [*rows.steady]))
    assert reported == [
        (1, 100.0, [True]),
        (11, 1100.0, [True]),
        (21, 2100.0, [True]),
        (25, 2400.0, [True]),
        (26, 2400.0, []),
    ]


def test_a_steady_transfer_beside_requests_is_reported_with_them(counters: Counters) -> None:
    counters.unchanged = counters._transfers()
    for beat in range(1, 30):
        counters.now_s += INTERVAL_S
        counters.bulk[1] = (100.0 * beat, 0.0)
        counters.count((1, 0), each=5.0)
        assert counters.reported()[1, 0][0] == 105.0 * beat
