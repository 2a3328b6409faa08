"""VMs whose disks only their own host reaches."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cluster.files.importers.importing import import_export
from tests.cluster.files.importers.exports import VMS, export
from tests.support.commands.cli_output import Fusion


def test_vms_of_proxmox_on_local_storage_restart_nowhere(tmp_path: Path, fusion: Fusion) -> None:
    size = {"maxcpu": 8, "maxmem": 1 << 34, "maxdisk": 1 << 40}
    kinds = (
        {"type": "node", **size},
        {"type": "storage", "storage": "local-lvm", "content": "images", "shared": 0, **size},
        {"type": "qemu", "status": "running", "maxcpu": 1, "maxmem": 1 << 30, "maxdisk": 1 << 30},
    )
    source, file = tmp_path / "pve.json", str(tmp_path / "estate.yaml")
    source.write_text(
        json.dumps([each | {"node": f"pve{n}", "vmid": n} for n in (1, 2) for each in kinds])
    )
    assert "pinned: 2 VMs with a disk that only" in fusion("import", str(source), file).out
    said = fusion("study", file, "--lose", "host:pve1").out
    assert "1 VM would stay down" in said
    assert "vm-1 cannot run elsewhere" in said


@pytest.mark.parametrize(
    "datastores",
    [
        "# Hosts\ngold,900000,2\nown,900000,1",
        'Hosts\ngold,900000,"esx-01, esx-02"\nown,900000,esx-02',
    ],
)
def test_a_datastore_of_one_host_binds_its_vms(tmp_path: Path, datastores: str) -> None:
    vms = VMS.replace("[gold] db", "[own] db")
    made = import_export(export(tmp_path, vInfo=vms, vDatastore=f"Name,Capacity MiB,{datastores}"))
    assert [vm.name for vm in made.inventory.vms if vm.is_pinned] == ["db"]
    assert "datastore: own.esx-02" in made.text
    assert "pinned_to" not in made.text
