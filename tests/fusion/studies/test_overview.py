"""Overview of clusters: shares that their VMs take, also after the loss of a host."""

from dataclasses import replace

import numpy as np
import pytest

from fusion.spec import ClusterSpec
from fusion.studies.overview import overview
from tests.fusion.studies.estates import estate, host, vm

DAY_S = 86_400.0


def test_shares_of_a_cluster_and_its_fullest_host():
    hosts = [host(cores=4, memory_gib=8)] * 3
    vms = [vm(vcpus=2, memory_gib=4), vm(), vm()]
    (found,) = overview(estate(hosts, vms, [[50, 10, 0]], first=[0, 0, 1]), DAY_S, {})
    assert (found.hosts, found.vms, found.cores, found.vcpus) == (3, 3, 12, 4)
    assert found.vcpus_per_core == pytest.approx(1 / 3)
    assert found.memory_load == pytest.approx(6 / 24)
    assert found.cpu_load == pytest.approx(1100 / 12_000, rel=1e-4)
    assert (found.first.resource, found.first.share) == ("memory", pytest.approx(6 / 24))
    assert (found.fullest_host.host, found.fullest_host.resource) == ("h-1", "memory")
    assert found.fullest_host.share == pytest.approx(5 / 8)
    assert found.loss.share == pytest.approx(6 / 16)


def test_a_peak_of_half_an_hour_counts():
    """The mean load of the day would leave room for a loss."""
    percents = np.zeros((24, 2))
    percents[7] = 90
    (found,) = overview(estate([host()] * 2, [vm(vcpus=2)] * 2, percents, first=[0, 1]), DAY_S, {})
    assert found.cpu_load == pytest.approx(0.9, rel=1e-4)
    assert found.loss.share == pytest.approx(1.8, rel=1e-4)


def test_the_fullest_cluster_is_first_and_others_can_be_empty():
    clusters = tuple(ClusterSpec(name) for name in ("c", "full", "empty"))
    of_full = replace(vm(memory_gib=6), cluster="full")
    study = estate(
        [host(), replace(host(), cluster="full"), replace(host(), cluster="empty")],
        [vm(), of_full, of_full],
        [[10, 10, 10]],
        clusters=clusters,
        host_cluster=np.arange(3),
        vm_load_assumed=np.array([False, True, True]),
    )
    found = overview(study, DAY_S, {})
    assert [each.name for each in found] == ["full", "c", "empty"]
    assert [each.without_host for each in found] == [1, 0, 0]
    assert [each.assumed_loads for each in found] == [2, 0, 0]
    assert (found[2].first.share, found[2].fullest_host.host) == (0.0, "")


def test_vms_that_start_later_count_for_nothing():
    starts_s = np.array([0.0, 60.0])
    (found,) = overview(estate([host()], [vm()] * 2, [[10, 10]], vm_starts_s=starts_s), DAY_S, {})
    assert found.vms == 1
