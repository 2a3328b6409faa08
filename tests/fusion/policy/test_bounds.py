"""Hosts that pins, networks, processors, GPUs and NUMA nodes allow a VM."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from fusion.policy.bounds import Bounds, spares
from fusion.settings.gpus import HostGpus
from fusion.settings.numa import HostNuma, VmNuma
from fusion.spec import Admission, AdmissionKind, Vnic
from tests.support.migration.migration_facts import PRODUCTION, a_host, a_vm

HOSTS = [
    a_host("plain").spec,
    replace(a_host("old").spec, networks=("front",), cpu_generation="haswell", numa=HostNuma(2)),
    replace(
        a_host("new").spec,
        networks=("front", "back"),
        cpu_generation="icelake",
        gpus=HostGpus("t4", 1, 0),
    ),
]


@pytest.mark.parametrize(
    ("vm", "baseline", "rows", "named"),
    [
        ({"pinned_to": "old"}, "", [1], "old"),
        ({"vnics": (Vnic("front"), Vnic("back"))}, "", [0, 2], "back"),
        ({}, "skylake", [0, 2], "skylake"),
        ({"gpu": "t4"}, "", [2], "t4"),
        ({"gpu": "t4", "gpu_shared": True}, "", [], "t4"),
    ],
)
def test_each_constraint_excludes_hosts(
    vm: dict[str, Any], baseline: str, rows: list[int], named: str
) -> None:
    bounds = Bounds(HOSTS, [replace(PRODUCTION, cpu_baseline=baseline)])
    request = bounds.request_of(a_vm(**vm).spec)
    assert np.flatnonzero(request.allowed).tolist() == rows
    assert named in request.bound
    assert request.like(bounds.request_of(a_vm(2, **vm).spec))


def test_a_cluster_that_lists_no_gpus_has_any() -> None:
    request = Bounds(HOSTS[:2], [PRODUCTION]).request_of(a_vm(gpu="t4").spec)
    assert (request.allowed, request.wanted) == (None, None)


@pytest.mark.parametrize("numa", [VmNuma(nodes=(1,)), VmNuma(cpus=(3,))])
def test_a_bound_vm_wants_hosts_with_its_nodes(numa: VmNuma) -> None:
    request = Bounds(HOSTS, [PRODUCTION]).request_of(a_vm(numa=numa).spec)
    assert request.wanted.tolist() == [False, True, False]


@pytest.mark.parametrize("kind", AdmissionKind)
def test_hosts_are_spare_only_under_that_policy(kind: AdmissionKind) -> None:
    cluster = replace(PRODUCTION, admission=Admission(kind, spare_hosts=("old",)))
    assert spares(HOSTS, [cluster]).tolist() == [False, kind is AdmissionKind.SPARE_HOSTS, False]
