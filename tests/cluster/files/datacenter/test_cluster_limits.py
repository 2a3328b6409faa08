"""Limits of a cluster that its hosts observe wherever a VM starts."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter.loader import check_file, load
from cluster.rpc.convert import host_from_message, host_to_message
from cluster.studies.answers import FEWEST_HOSTS, HEADROOM, answers
from fusion.errors import InvalidInput
from fusion.policy.launch import place_launch
from fusion.studies.capacity.limits import Limits

FILE = """
clusters: [{{name: c{limits}}}]
hosts: [{{name: "h-{{}}", count: 4, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}}]
vms: [{{name: "vm-{{}}", count: 10, vcpus: 4, mhz: 2000, memory: 8GiB}}]
"""


@pytest.fixture
def written(tmp_path: Path):
    def write(limits: str) -> str:
        file = tmp_path / "dc.yaml"
        file.write_text(FILE.format(limits=f", limits: {{{limits}}}" if limits else ""))
        return str(file)

    return write


@pytest.mark.parametrize(
    ("limits", "asked"),
    [
        ("memory: 50%", Limits(memory=0.5)),
        ("vcpus_per_core: 1", Limits(vcpus_per_core=1)),
        ("memory: 40, vcpus_per_core: 1.5", Limits(memory=0.4, vcpus_per_core=1.5)),
    ],
)
def test_the_file_and_the_question_have_the_same_limits(
    limits: str, asked: Limits, written
) -> None:
    found = [
        answers(check_file(written(text)), [], [FEWEST_HOSTS, HEADROOM], 3600.0, limits=more)
        for text, more in ((limits, Limits()), ("", asked))
    ]
    numbers = [
        [each.fewest[0].enough, each.fewest[0].with_a_spare, each.headroom[0].now] for each in found
    ]
    assert numbers[0] == numbers[1]
    assert numbers[0][2] < 22  # more VMs fit without limits


def test_vms_beyond_the_limit_have_no_host(written) -> None:
    launch = place_launch(load(written("vcpus_per_core: 0.5")), {})
    assert len(launch.row_of) == 8
    shortage = "4 lack room under the vCPUs-per-core limit (at most 0, 4 needed)"
    assert shortage in launch.why_none["vm-10"]


def test_hosts_keep_their_limits_on_their_way(written) -> None:
    host = load(written("memory: 40%, vcpus_per_core: 1.5")).hosts[0]
    assert (host.memory_ratio, host.vcpus_per_core) == (0.4, 1.5)
    assert host_from_message(host_to_message(host)) == host


@pytest.mark.parametrize("limits", ["memory: 0", "memory: 120%", "vcpus_per_core: 0", "cpu: 80%"])
def test_limits_that_are_none(limits: str, written) -> None:
    with pytest.raises(InvalidInput, match=r"clusters\[0\]\.limits"):
        load(written(limits))
