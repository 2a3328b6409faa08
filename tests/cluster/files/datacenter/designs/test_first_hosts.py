"""The order of the VMs in the base doesn't decide whether a design is large enough."""

import pytest

from cluster.files.datacenter.loader import load
from tests.cluster.files.datacenter.designs.estates import ALL, CEPH, OLD, ZFS, Files, san


def estate(*sizes_gib):
    vms = [{"name": f"v{row}", "vcpus": 1, "memory": f"{n}GiB"} for row, n in enumerate(sizes_gib)]
    return {"hosts": [{"name": "esx{}", "count": 4, **OLD}], "storage": san(gold=0), "vms": vms}


def hardware(count, memory_gib, storage):
    host = {"cores": 16, "memory": f"{memory_gib}GiB", "dom0": "none"}
    return {"hosts": [{"name": "pve{}", "count": count, **host}], "storage": storage}


@pytest.mark.parametrize("storage", [CEPH, ZFS])
def test_a_large_vm_fits_after_small_ones(files: Files, fusion, storage):
    design = files.write(estate(16, 16, 16, 64), {"replaces": ALL} | hardware(3, 76, storage))
    assert "will not start" not in fusion("validate", design).err


@pytest.mark.parametrize("storage", [san(lun=0), ZFS])
@pytest.mark.parametrize(("memory_gib", "code"), [(143, 0), (100, 1)])
def test_a_design_tolerates_what_the_move_does(files: Files, fusion, storage, memory_gib, code):
    old, new = estate(48, 32, 16, 32, 8, 64, 64, 64), hardware(4, memory_gib, storage)
    source, target = files.write(old, name="old"), files.write(new, name="new")
    move = fusion("study", source, "--into", target, "--must-fit", "--tolerated-hosts", "1")
    design = files.write(old, {"replaces": ALL} | new)
    assert (move.code, fusion("study", design, "--lose=host:any", "--must-fit").code) == (
        code,
        code,
    )


def test_a_host_that_the_design_gives_stays(files: Files):
    given = {"vms": [{"match": "v0", "initial_host": "pve3"}]}
    design = files.write(estate(16, 16, 16, 64), {"replaces": ALL} | hardware(3, 76, CEPH) | given)
    hosts = [vm.initial_host for vm in load(design).vms]
    assert hosts[0] == "pve3"
    assert hosts.count(hosts[3]) == 1
