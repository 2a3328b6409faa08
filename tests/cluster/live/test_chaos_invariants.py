"""Invariants at the end of a live experiment, and the reports of violations."""

from __future__ import annotations

from cluster.rpc.v1 import common_pb2, registry_pb2, vrm_pb2
from cluster.tools.chaos.live.invariants import Host, find_violations

RUNNING, MIGRATING = common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_MIGRATING
GIB = 1 << 30


def a_host(name: str, *vms: str, used_mhz: float = 10.0, used_bytes: int = GIB) -> Host:
    host = Host(
        name=name,
        cpu_capacity_mhz=100.0,
        cpu_used_mhz=used_mhz,
        memory_bytes=4 * GIB,
        memory_used_bytes=used_bytes,
    )
    host.vms.extend(Host().vms.add(vm=vm) for vm in vms)
    return host


def status(host: str, state: common_pb2.VmState.ValueType = RUNNING) -> vrm_pb2.Status:
    vm = vrm_pb2.Vm(id="i-1", spec=common_pb2.VmSpec(name="web-01"), state=state, host=host)
    return vrm_pb2.Status(vms=[vm])


def test_a_vm_where_the_vrm_believes_it_breaks_nothing() -> None:
    assert find_violations(status("a"), [a_host("a", "i-1"), a_host("b")]) == []


def test_a_vm_on_two_hosts_is_told_unless_it_migrates() -> None:
    twice = [a_host("a", "i-1"), a_host("b", "i-1")]
    assert find_violations(status("a"), twice) == ["VM web-01 is on a and on b"]
    assert find_violations(status("a", MIGRATING), twice) == []


def test_a_copy_without_a_lease_is_not_the_vm() -> None:
    frozen = a_host("b", "i-1")
    frozen.vms[0].held = registry_pb2.HOLD_CAUSE_LEASE
    assert find_violations(status("a"), [a_host("a", "i-1"), frozen]) == []


def test_a_vm_elsewhere_or_nowhere_is_told() -> None:
    assert find_violations(status("a"), [a_host("b", "i-1")]) == ["VM web-01 is on b, not on a"]
    assert find_violations(status("a"), [a_host("a")]) == ["VM web-01 is on no host, not on a"]


def test_hosts_that_grant_more_than_they_have_are_told() -> None:
    hosts = [a_host("a", used_mhz=101.0), a_host("b", used_bytes=5 * GIB)]
    assert find_violations(vrm_pb2.Status(), hosts) == [
        "host a is granting more CPU than it has",
        "host b is granting more memory than it has",
    ]


def test_failovers_may_overfill_a_host_up_to_its_ratio() -> None:
    spec = common_pb2.HostSpec(name="a", memory_bytes=4 * GIB, restart_ratio=2)
    known = vrm_pb2.Status(hosts=[vrm_pb2.Host(spec=spec)])
    assert not find_violations(known, [a_host("a", used_bytes=8 * GIB)])
    assert find_violations(known, [a_host("a", used_bytes=8 * GIB + 1)])
