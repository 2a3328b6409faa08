"""Volumes and their data on the datastores of a design, and designs that are too small."""

from __future__ import annotations

import pytest

from fusion.units import GIB
from tests.cluster.files.datacenter.designs.estates import (
    CEPH,
    DESIGN,
    ESTATE,
    NEW,
    OLD,
    VM,
    ZFS,
    Files,
    disks,
    san,
    used_gib,
    vms_of,
)

ON_SAN = {"replaces": ["hosts", "clusters"], "hosts": NEW}
WITH_LOCAL = {
    "hosts": [{"name": "esx{}", "count": 2, **OLD}],
    "storage": san(gold=70)
    | {"local": [{"name": "ssd", "hosts": "all", "capacity": "1TiB", "used": "30GiB"}]},
    "vms": [
        {"name": "a{}", "count": 2, "initial_host": ["esx1", "esx2"], **VM, **disks("ssd")},
        {"name": "b", **VM, **disks("gold")},
    ],
}


def pools(**takes: list[str]) -> dict:
    return {"pools": [CEPH["pools"][0] | {"name": it, "takes": old} for it, old in takes.items()]}


@pytest.mark.parametrize(
    ("design", "expected"),
    [
        (DESIGN, {"ceph": 400}),
        (ON_SAN, {"gold": 300, "silver": 100}),
        (ON_SAN | {"storage": CEPH}, {"gold": 300, "silver": 100}),
        (ON_SAN | {"storage": san(gold=300, silver=100)}, {"gold": 300, "silver": 100}),
        ({"replaces": "storage", "storage": san(lun=5)}, {"lun": 405}),
        (DESIGN | {"storage": pools(gold=[], slow=["silver"])}, {"gold": 300, "slow": 100}),
        (DESIGN | {"storage": pools(rest=["*"], silver=[])}, {"rest": 300, "silver": 100}),
        (DESIGN | {"storage": pools(a=["gold"], gold=["s*"])}, {"a": 300, "gold": 100}),
        (
            DESIGN | {"storage": pools(a=["*"], b=[]), "vms": [{"match": "db", **disks("b")}]},
            {"a": 325, "b": 75},
        ),
    ],
)
def test_data_follows_the_volumes(files: Files, design, expected) -> None:
    assert used_gib(files.load(ESTATE, design)) == expected


def test_data_follows_each_vm_to_its_host(files: Files) -> None:
    new = files.load(ESTATE, DESIGN | {"storage": ZFS})
    expected = dict.fromkeys(("zfs.pve1", "zfs.pve2", "zfs.pve3"), 0)
    for name, vm in vms_of(new).items():
        expected[vm.volumes[0].datastore] += 50 if name.startswith("ci") else 75
    assert used_gib(new) == expected


def test_vms_go_to_hosts_that_have_room_for_their_data(files: Files) -> None:
    sizes = {"pve1": "10GiB", "pve2": "200GiB", "pve3": "200GiB"}
    local = [{"name": "zfs", "hosts": host, "capacity": size} for host, size in sizes.items()]
    new = files.load(ESTATE, DESIGN | {"storage": {"local": local}})
    assert used_gib(new) == {"zfs.pve2": 200, "zfs.pve3": 200}


def test_local_data_leaves_with_the_hosts_and_the_array_stays(files: Files) -> None:
    new = files.load(WITH_LOCAL, {"replaces": "hosts", "hosts": NEW, "storage": CEPH})
    assert used_gib(new) == {"gold": 70, "ceph": 60}


def test_volumes_of_old_hosts_without_a_place_are_refused_with_a_line(files: Files) -> None:
    design = {"replaces": "hosts", "hosts": NEW}
    line = "{arrays: [{name: san, datastores: [{name: gold, capacity: 4TiB, takes: [ssd]}]}]}"
    assert files.refusal(WITH_LOCAL, design).endswith(f"storage: {line}")
    stores = [{"name": "gold", "capacity": "4TiB", "takes": ["ssd"]}]
    design["storage"] = {"arrays": [{"name": "san", "datastores": stores}]}
    assert used_gib(files.load(WITH_LOCAL, design)) == {"gold": 130}


def test_thick_volumes_and_swap_files_count_once(files: Files) -> None:
    old = {
        "clusters": [{"name": "c", "memory_overcommit": {"ratio": 2}}],
        "hosts": [{"name": "esx", **OLD}],
        "storage": san(gold=150, iso=9),
        "vms": [{"name": "a", **VM, **disks("gold", thin=False)}, {"name": "b", **VM}],
    }
    assert used_gib(files.load(old, DESIGN)) == {"ceph": 159}
    without_swap = DESIGN | {"clusters": [{"name": "c", "memory_overcommit": False}]}
    assert used_gib(files.load(old, without_swap)) == {"ceph": 159 - 2 * 8}


def test_data_passes_through_several_designs(files: Files) -> None:
    same_storage = {"replaces": "clusters"}
    assert used_gib(files.load(ESTATE, DESIGN, same_storage)) == {"ceph": 400}
    to_array = {"replaces": "storage", "storage": san(lun=0)}
    assert used_gib(files.load(ESTATE, DESIGN | {"storage": ZFS}, to_array)) == {"lun": 400}


def test_a_pool_that_is_too_small_says_by_how_much(files: Files) -> None:
    def design(disks_gib: int) -> dict:
        return DESIGN | {"storage": {"pools": [CEPH["pools"][0] | {"disks": disks_gib * GIB}]}}

    assert used_gib(files.load(ESTATE, design(400))) == {"ceph": 400}
    assert "storage.pools[0]: the VMs don't fit: ceph is short by 1 GiB" in files.refusal(
        ESTATE, design(399)
    )


def test_local_datastores_that_are_too_small_say_by_how_much(files: Files) -> None:
    small = {"local": [ZFS["local"][0] | {"capacity": "100GiB"}]}
    assert "is short by 100 GiB" in files.refusal(ESTATE, DESIGN | {"storage": small})


@pytest.mark.parametrize(
    ("host", "short"),
    [
        ({"memory": "11GiB"}, []),
        ({"memory": "10GiB"}, ["short of memory by 1.2 GiB"]),
        ({"cores": 2, "mhz": 400}, []),
        ({"cores": 2, "mhz": 350}, ["short of CPU by 300 MHz"]),
    ],
)
def test_hosts_that_are_too_small_say_by_how_much(files: Files, host, short) -> None:
    notes = files.load(ESTATE, DESIGN | {"hosts": [NEW[0] | host]}).notes
    found = [note for note in notes if note.startswith("the VMs don't fit")]
    assert [note.partition(" is ")[2].partition(":")[0] for note in found] == short


def test_the_data_of_merged_volumes_stays_with_the_vm(files: Files) -> None:
    two_disks = ESTATE["vms"][1] | disks("gold", "silver")
    estate = ESTATE | {"vms": [ESTATE["vms"][0], two_disks, ESTATE["vms"][2]]}
    merged = DESIGN | {"vms": [{"match": "db", "volumes": [{"size": "200GiB"}]}]}
    assert used_gib(files.load(estate, merged)) == used_gib(files.load(estate, DESIGN))
