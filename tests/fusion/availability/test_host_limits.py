"""Limits of protected VMs on a host."""

from fusion.availability.fault_tolerance.host_limits import ProtectedVms
from fusion.spec import ClusterSpec

CLUSTER = ClusterSpec("c", protected_vms_per_host=2, protected_vcpus_per_host=8)


def test_a_host_is_full_by_vms_or_by_vcpus() -> None:
    protected = ProtectedVms.on(3)
    protected.add(0, 1)
    protected.add(0, 1)
    protected.add(1, 6)
    assert protected.full(CLUSTER, 2).tolist() == [True, False, False]
    assert protected.full(CLUSTER, 3).tolist() == [True, True, False]


def test_a_host_has_room_again_without_a_vm() -> None:
    protected = ProtectedVms.on(1)
    protected.add(0, 8)
    later = protected.copy()
    later.add(0, 8, times=-1)
    assert protected.full(CLUSTER, 1).all()
    assert not later.full(CLUSTER, 8).any()
