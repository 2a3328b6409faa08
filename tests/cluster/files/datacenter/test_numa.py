"""NUMA nodes in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.rpc.convert import host_from_message, host_to_message, vm_from_message, vm_to_message
from fusion.settings.numa import HostNuma, VmNuma
from fusion.spec import Datacenter

FILE = """\
datacenter: d
clusters: [{{name: c, host_numa: {placement}}}]
hosts: [{{name: h, sockets: 2, cores: 8, mhz: 2600, memory: 64GiB, numa_nodes: {nodes}}}]
vms: [{{name: v, vcpus: 4, mhz: 2000, memory: 2GiB, numa: {numa}}}]
"""


def loaded(
    folder: Path, numa: str = "auto", nodes: str = "2", placement: str = "true"
) -> Datacenter:
    file = folder / "d.yaml"
    file.write_text(FILE.format(numa=numa, nodes=nodes, placement=placement), encoding="utf-8")
    return load(file)


@pytest.mark.parametrize(
    ("written", "numa"),
    [
        ("auto", VmNuma()),
        ("1", VmNuma(nodes=(1,))),
        ('"0,1"', VmNuma(nodes=(0, 1))),
        ("[1, 0]", VmNuma(nodes=(0, 1))),
        ("{cpus: 0-2, virtual_nodes: 2}", VmNuma(cpus=(0, 1, 2), virtual_nodes=2)),
        ("{cpus: [4, 8-9]}", VmNuma(cpus=(4, 8, 9))),
    ],
)
def test_vms_are_bound_to_nodes_or_cpus(written: str, numa: VmNuma, tmp_path: Path) -> None:
    [vm] = loaded(tmp_path, written).vms
    assert vm.spec.numa == numa
    assert vm_from_message(vm_to_message(vm.spec)) == vm.spec


def test_hosts_have_the_settings_of_their_cluster(tmp_path: Path) -> None:
    [host] = loaded(tmp_path, nodes="4", placement="false").hosts
    assert host.numa == HostNuma(nodes=4, placement=False)
    assert host.cores_per_node == 4
    assert host_from_message(host_to_message(host)) == host


@pytest.mark.parametrize(
    ("settings", "mistake"),
    [
        ({"nodes": "3"}, "hosts[0].numa_nodes: 16 cores can't be divided evenly among 3 nodes"),
        ({"nodes": "0"}, "hosts[0].numa_nodes: 0 is too small; it must be at least 1"),
        ({"numa": "2"}, "vms[0].numa.nodes: no host in cluster c has node 2; they have nodes 0"),
        (
            {"numa": "{cpus: 8-16}"},
            "vms[0].numa.cpus: no host in cluster c has CPU 16; they have CPUs 0 to 15",
        ),
        (
            {"numa": "0", "nodes": "1"},
            "vms[0].numa.nodes: the hosts in cluster c have only one NUMA",
        ),
        ({"numa": "left"}, "vms[0].numa: 'left' is not a list of numbers; use the form"),
        ({"numa": "{cpus: 3-1}"}, "vms[0].numa.cpus: '3-1' is an empty range; use 1-3"),
        ({"numa": "{cpus: 0-999999999}"}, "vms[0].numa.cpus: 999999999 is too large"),
        ({"numa": "{nodes: 0, cpus: 1}"}, "vms[0].numa: a VM can be bound to nodes or to CPUs"),
        (
            {"numa": "{cpus: 3}, cpu: {reservation: 3000}"},
            "vms[0].numa.cpus: 1 CPU can't provide the 3 GHz that the VM reserves; add more CPUs",
        ),
        (
            {"numa": "{virtual_nodes: 8}"},
            "vms[0].numa.virtual_nodes: 8 is more than the VM's 4 vCPUs",
        ),
    ],
)
def test_mistakes_name_their_place_and_remedy(
    settings: dict[str, str], mistake: str, tmp_path: Path
) -> None:
    with pytest.raises(DatacenterFileError) as error:
        loaded(tmp_path, **settings)
    assert mistake in str(error.value)
