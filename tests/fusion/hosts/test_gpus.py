"""GPUs of hosts: who can have one, and fair shares of those that VMs use together."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import Refused
from fusion.fleet.fleet import Fleet
from fusion.hosts.gpus.sharing import fair_shares
from fusion.policy.bounds import Bounds
from fusion.policy.launch import empty
from fusion.policy.placement import POLICIES, place_all
from fusion.settings.gpus import HostGpus
from fusion.spec import (
    GIB,
    NO_DOM0,
    ClusterSpec,
    Constant,
    CpuQos,
    HostSpec,
    Placement,
    VmSpec,
)

PLAIN = HostSpec("cna-1", "c", "r", 1, 8, 2000.0, 64 * GIB, NO_DOM0)
HOSTS = [PLAIN, replace(PLAIN, name="cna-2", gpus=HostGpus("a40", passthrough=2, shared=1))]
VM = VmSpec("cad", "c", 1, 2000.0, GIB, CpuQos(1000), Constant(50.0), boot_s=0.0, gpu="a40")


def placed(spec: VmSpec, count: int, hosts: list[HostSpec]) -> list[str | None]:
    bounds = Bounds(hosts, [ClusterSpec("c")])
    requests = [bounds.request_of(replace(spec, name=f"cad-{k}")) for k in range(count)]
    none = np.zeros(len(hosts), dtype=np.bool_)
    found = place_all(requests, empty(hosts, none), POLICIES[Placement.BALANCE])
    return [decision.host for decision in found]


def test_a_vm_starts_where_a_gpu_is_free() -> None:
    assert placed(VM, 3, HOSTS) == ["cna-2", "cna-2", None]
    assert placed(replace(VM, gpu_shared=True), 3, HOSTS) == ["cna-2"] * 3
    assert placed(replace(VM, gpu="t4"), 1, HOSTS) == [None]


def test_without_configured_gpus_any_is_accepted() -> None:
    assert None not in placed(VM, 3, [PLAIN])


def test_a_host_refuses_a_second_user() -> None:
    fleet = Fleet(HOSTS)
    fleet.power_on("cna-2")
    for number in (1, 2):
        fleet.start("cna-2", number, VM, seed=1)
    with pytest.raises(Refused, match="no free GPU for VM i-00000003: i-00000001, i-00000002"):
        fleet.start("cna-2", 3, VM, seed=1)
    fleet.start("cna-2", 3, replace(VM, gpu_shared=True), seed=1)
    fleet.stop("cna-2", 1, force=True)
    fleet.start("cna-2", 4, VM, seed=1)


def test_who_wants_little_gets_it_and_others_divide_the_rest() -> None:
    got = fair_shares(np.array([1]), np.zeros(3, np.int64), np.array([0.1, 0.6, 0.9]))
    assert got.tolist() == pytest.approx([0.1, 0.45, 0.45])


@given(st.integers(0, 4), st.lists(st.floats(0, 1), max_size=12))
def test_shares_are_fair(gpus: int, wanted: list[float]) -> None:
    got = fair_shares(np.array([gpus]), np.zeros(len(wanted), np.int64), np.array(wanted))
    assert got.sum() == pytest.approx(min(gpus, sum(wanted)))
    assert (got <= np.array(wanted) + 1e-9).all()
    short = got[got < np.array(wanted) - 1e-6]
    assert len(short) == 0 or (got <= short.min() + 1e-6).all()
