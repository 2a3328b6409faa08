"""Requests between VMs of which one is protected: they wait for its checkpoints."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from cluster import Datacenter, FtPair
from cluster.roles.agent.vms.output_gate import OutputGate
from fusion.settings.fault_tolerance import PairSettings
from fusion.settings.traffic import RequestSpec
from tests.simulated.bugs.replacing import replaced
from tests.simulated.networks.test_traffic import BACK, results, traffic_datacenter, vm_traffic

SETTINGS = PairSettings(interval_s=0.05, timeout_s=0.5)

#: Requests are sent every 0.1 s, and again 0.2 s after one without an answer.
GAP_S = SETTINGS.timeout_s + 2 * SETTINGS.interval_s + 0.3


def pair_of(dc: Datacenter) -> FtPair:
    """Return the only pair once it is complete."""
    dc.wait_until(lambda: dc.ft_pairs[0].state == "protected")
    (pair,) = dc.ft_pairs
    return pair


@contextmanager
def protected_traffic(*requests: RequestSpec) -> Iterator[Datacenter]:
    """Yield two VMs that send each other requests; ``web-1`` is protected."""
    plain = traffic_datacenter(*requests, hosts=4)
    vms = [
        replace(planned, spec=replace(planned.spec, fault_tolerance=SETTINGS))
        if planned.spec.name == "web-1"
        else planned
        for planned in plain.vms
    ]
    with vm_traffic(replace(plain, vms=tuple(vms))) as dc:
        pair_of(dc)
        dc.run(1.0)
        yield dc


@pytest.mark.parametrize("fault", ["kill", "hang"])
def test_a_takeover_loses_no_request(fault: str) -> None:
    with protected_traffic() as dc:
        before, host = results(dc), pair_of(dc).primary
        dc.fault("host_crash" if fault == "kill" else "host_hang", host)
        dc.run(5.0)
        for name, found in results(dc).items():
            assert found.lost == 0
            assert found.longest_gap_s < GAP_S
            assert found.answered > before[name].answered + 35
            # Others take less than a millisecond.
            waits_s = before[name].latency_p99_s
            assert SETTINGS.interval_s / 8 < waits_s < 1.2 * SETTINGS.interval_s


def unseen_bytes(dc: Datacenter) -> float:
    """Take ``web-1`` over; return the bytes that it has sent more often than ``web-2`` received
    them. A negative number: its standby does not know of all that its peer was sent.
    """
    dc.hosts[pair_of(dc).primary].crash()
    dc.run(2.0)
    dc.net.security_groups["web"].set("refuse tcp from any")
    dc.run(5.0)  # the hosts report their counters
    ports = {used.vm: used for used in dc.net.top().ports}
    assert ports["web-2"].received_bytes > 40 * BACK.response_bytes
    return ports["web-1"].sent_bytes - ports["web-2"].received_bytes


def test_a_peer_sees_nothing_that_a_takeover_loses() -> None:
    with protected_traffic(BACK) as dc:
        assert unseen_bytes(dc) >= 0.0


def test_answers_that_wait_for_no_checkpoint_are_found() -> None:
    async def pass_output(gate: OutputGate, checkpoint: int) -> None:
        gate.passed += 1

    with (
        protected_traffic(BACK) as dc,
        replaced(OutputGate, "pass_output", lambda _: pass_output),
    ):
        dc.run(1.0)
        assert unseen_bytes(dc) < 0.0
