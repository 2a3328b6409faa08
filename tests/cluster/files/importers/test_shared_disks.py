"""Disks of several VMs, and raw disks, in an export."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from fusion.units import MIB
from tests.cluster.files.importers.test_datastores import rvtools

STORES = [{"Name": name, "Type": "NFS"} for name in ("tank", "other")]
OWN = ("tank", 100)


def imported(folder: Path, *disks: dict[str, object]) -> tuple[list[list[tuple[str, int]]], str]:
    """Return the datastores and MiB of the volumes of two VMs, and the decisive assumptions."""
    names = ("vm1", "vm2")
    rows = [{"VM": vm, "Capacity MiB": 100, "Path": f"[tank] {vm}.vmdk"} for vm in names]
    rows += [{"VM": names[k % 2], "Capacity MiB": 4000, **own} for k, own in enumerate(disks)]
    found = import_export(rvtools(folder, [{}, {}], STORES, [{}, {}], vDisk=rows))
    (file := folder / "estate.yaml").write_text(found.text, "utf-8")
    volumes = [
        [(it.datastore, it.size_bytes // MIB) for it in vm.spec.volumes] for vm in load(file).vms
    ]
    return volumes, "\n".join(found.inventory.decisive_assumptions)


@pytest.mark.parametrize(
    "disks",
    [
        [{"Path": "[tank] a.vmdk"}, {"Path": "[tank] a.vmdk"}],
        [{"Path": f"[tank] {name}.vmdk", "Raw LUN ID": "0200a"} for name in "ab"],
    ],
)
def test_a_shared_raw_disk_counts_once_on_its_own_datastore(tmp_path: Path, disks: list) -> None:
    volumes, assumed = imported(tmp_path, *(it | {"Raw": True} for it in disks))
    assert volumes == [[OWN, ("raw-disks", 4000)], [OWN, ("raw-disks", 1)]]
    assert "raw disks (RDM)" in assumed
    assert "a shared disk is counted once" in assumed


def test_raw_disks_of_one_vm_each_need_their_mapping_files(tmp_path: Path) -> None:
    disks = [{"Path": f"[{it}] a.vmdk", "Raw": True, "Raw LUN ID": it} for it in ("tank", "other")]
    volumes, assumed = imported(tmp_path, *disks)
    assert volumes == [[OWN, ("raw-disks", 4000)], [OWN, ("other", 1), ("raw-disks", 4000)]]
    assert "shared disk" not in assumed


@pytest.mark.parametrize(("datastore", "link"), [("tank", []), ("other", [("other", 1)])])
def test_a_shared_file_counts_once(tmp_path: Path, datastore: str, link: list) -> None:
    volumes, assumed = imported(tmp_path, *[{"Path": f"[{datastore}] a.vmdk"}] * 2)
    assert volumes == [[OWN, (datastore, 4000)], [OWN, *link]]
    assert "a shared disk is counted once" in assumed
    assert "RDM" not in assumed


@pytest.mark.parametrize(
    "disks",
    [
        [{"Path": f"[tank] {name}.vmdk", "Disk UUID": "cloned"} for name in "ab"],
        [{"Path": "[tank] hidden"}] * 2,
        [{"Path": "[tank] hidden.vmdk"}] * 4,
    ],
)
def test_disks_that_only_look_alike_all_count(tmp_path: Path, disks: list) -> None:
    volumes, assumed = imported(tmp_path, *disks)
    assert volumes == [[OWN, *[("tank", 4000)] * (len(disks) // 2)]] * 2
    assert "shared disk" not in assumed
