"""Share of their intervals that protected VMs keep under load, and their processor time."""

from __future__ import annotations

import math
import time
from pathlib import Path

import grpc

from cluster.rpc.v1 import agent_pb2, pairs_pb2
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from tests.benchmarks.launched import Measured, launched
from tests.support.launches.live_launch import eventually

VMS, INTERVAL_S, SPAN_S = 4, 0.05, 30.0
KEPT = 0.95

DATACENTER = """
datacenter: protected
hosts:
  - {{name: "cna-{{:02d}}", count: 4, cores: 8, mhz: 2600, memory: 64GiB}}
vms:
  - {{name: "db-{{:02d}}", count: {vms}, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 5s{more}}}
clients:
  - {{vms: all, every: {every_ms:g}ms, durability: ram}}
"""
#: Clients always have a request under way, so that output waits in every interval, and each is
#: answered once in an interval. Without standbys, they send as many requests.
PROTECTED = DATACENTER.format(
    vms=VMS, every_ms=20, more=f", fault_tolerance: {{interval: {INTERVAL_S * 1000:g}ms}}"
)
ALONE = DATACENTER.format(vms=VMS, every_ms=INTERVAL_S * 1000, more="")


def test_protected_vms_under_load(tmp_path: Path) -> None:
    file = tmp_path / "protected.yaml"
    file.write_text(PROTECTED)
    with launched(str(file)) as measured:
        pairs = FaultToleranceStub(grpc.insecure_channel(measured.state.vrm_address))
        eventually("all VMs have a standby", lambda: all_protected(pairs), within_s=120)
        time.sleep(5.0)
        before = taken(pairs)
        protected_s = used_s(measured)
        kept = kept_since(before, taken(pairs))
    file.write_text(ALONE)
    with launched(str(file)) as measured:
        time.sleep(5.0)
        alone_s = used_s(measured)
    assert len(kept) == VMS, "a pair took no checkpoint in five seconds"
    print(
        f"\n{VMS} protected VMs with checkpoints every {INTERVAL_S * 1000:g} ms, {SPAN_S:g} s: "
        f"{min(kept):.1%} to {max(kept):.1%} of the intervals kept, required {KEPT:.0%}\n"
        f"  {protected_s / SPAN_S:.2f} cores, {alone_s / SPAN_S:.2f} without standbys: "
        f"{(protected_s - alone_s) / SPAN_S / VMS:.3f} cores for each pair"
    )


def used_s(measured: Measured) -> float:
    """Return the processor time of the datacenter in a span."""
    began_s, before = time.perf_counter(), measured.cpu_s()
    time.sleep(SPAN_S)
    used = sum(after_s - before.get(name, 0.0) for name, after_s in measured.cpu_s().items())
    return used * SPAN_S / (time.perf_counter() - began_s)


def kept_since(
    before: dict[str, tuple[float, int]], after: dict[str, tuple[float, int]]
) -> list[float]:
    """Return the share of its intervals that each pair kept; one that ended meanwhile kept none."""
    kept = []
    for vm, (from_s, first) in before.items():
        to_s, last = after.get(vm, (math.inf, first))
        kept.append(max(last - first, 0) * INTERVAL_S / (to_s - from_s))
    return kept


def taken(pairs: FaultToleranceStub) -> dict[str, tuple[float, int]]:
    """Return an instant and the number of checkpoints up to then of each pair.

    The VRM learns it once in an interval of heartbeats, so this waits for the next time.
    """
    first = {vm: pair.figures.checkpoints for vm, pair in listed(pairs).items()}
    found: dict[str, tuple[float, int]] = {}
    until_s = time.perf_counter() + 5.0
    while len(found) < len(first) and time.perf_counter() < until_s:
        time.sleep(0.02)
        for vm, pair in listed(pairs).items():
            if pair.figures.checkpoints != first.get(vm):
                found.setdefault(vm, (time.perf_counter(), pair.figures.checkpoints))
    return found


def listed(pairs: FaultToleranceStub) -> dict[str, pairs_pb2.Pair]:
    return {pair.vm: pair for pair in pairs.ListPairs(pairs_pb2.ListPairsQuery()).pairs}


def all_protected(pairs: FaultToleranceStub) -> bool:
    found = listed(pairs).values()
    return len(found) == VMS and all(pair.phase == agent_pb2.PAIR_PHASE_PROTECTED for pair in found)
