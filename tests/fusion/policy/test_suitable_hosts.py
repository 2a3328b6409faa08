"""The columns for all hosts give what the checks of each single host give."""

import math
from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.states import HostState
from fusion.policy import suitable_hosts
from fusion.policy.migration_checks import check_destination
from fusion.policy.suitable_hosts import SuitableHosts
from fusion.settings.gpus import HostGpus
from fusion.settings.vnics import VnicKind
from fusion.spec import GIB, CpuQos, Vnic, VolumeSpec
from tests.support.migration.migration_facts import PRODUCTION, a_host, a_vm, with_spec

SOURCE = with_spec(a_host("source"), gpus=HostGpus("t4", shared=1)).spec
USUAL = a_host("usual")

#: A usual host, and for each condition one that only some VMs pass, or none.
HOSTS = [
    USUAL,
    replace(USUAL, spec=SOURCE),
    with_spec(USUAL, cluster="other"),
    replace(USUAL, state=HostState.MAINTENANCE),
    replace(USUAL, missed=("san-2",)),
    with_spec(USUAL, cpu_generation="skylake"),
    with_spec(USUAL, networks=("front",)),
    replace(USUAL, rule="a rule"),
    a_host("small", cores=2),
    a_host("full", used_gib=14),
    replace(USUAL, memory_reserved_bytes=14 * GIB),
    replace(with_spec(USUAL, vcpus_per_core=1.0), vcpus=6),
    replace(with_spec(USUAL, vcpus_per_core=math.inf), vcpus=600),
    with_spec(USUAL, gpus=HostGpus("t4", shared=1)),
    replace(USUAL, cpu_reserved_mhz=19_000.0),
]

VMS = st.builds(
    a_vm,
    gib=st.sampled_from([2, 3]),
    vcpus=st.sampled_from([2, 3]),
    cluster=st.sampled_from(["production", "other"]),
    cpu=st.sampled_from([CpuQos(1, math.inf, mhz) for mhz in (0.0, 1000.0, 1001.0)]),
    memory_reservation_bytes=st.sampled_from([0, 2 * GIB, 3 * GIB]),
    volumes=st.sampled_from([(VolumeSpec("fast", it, GIB),) for it in ("san-1", "san-2")]),
    vnics=st.sampled_from([(), (Vnic(network="back"),), (Vnic("front", kind=VnicKind.SR_IOV),)]),
    gpu=st.sampled_from(["", "t4"]),
    gpu_shared=st.booleans(),
)


@given(st.lists(VMS, max_size=5))
def test_hosts_are_suitable_if_they_pass_all_checks(vms):
    suitable = SuitableHosts(SOURCE, HOSTS, PRODUCTION)
    for vm in vms:
        checks = (check_destination(vm, SOURCE, host, PRODUCTION) for host in HOSTS)
        assert suitable.of(vm).tolist() == [all(it.passed for it in each) for each in checks]


def test_vms_that_differ_in_size_share_the_checks_of_each_host(monkeypatch):
    checked = []
    monkeypatch.setattr(suitable_hosts, "is_compatible", lambda *given: checked.append(given))
    suitable = SuitableHosts(SOURCE, HOSTS, PRODUCTION)
    for number in range(1, 9):
        suitable.of(a_vm(number, gib=number))
    assert len(checked) == len(HOSTS)
