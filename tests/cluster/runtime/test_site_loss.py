"""The loss of a site leaves none of its parts running."""

import pytest

from cluster.files.datacenter import load
from cluster.runtime.site_loss import faults_of_parts


@pytest.mark.parametrize(
    ("scenario", "others"),
    [
        ("seeds", {"vrm", "san-1", "san-2"}),
        ("vrm-seeds", {"vrm-1", "vrm-2", "san-1", "san-2"}),
        ("paired-array", {"vrm", "san-1-a", "san-1-b"}),
    ],
)
def test_all_hosts_and_both_nodes_of_each_pair_stop(scenario, others):
    datacenter = load(scenario)
    faults = faults_of_parts(datacenter)
    stopped = [name for fault in faults for name in fault.targets]
    assert sorted(stopped) == sorted(others | {host.name for host in datacenter.hosts})
    assert stopped[0].startswith("vrm")
