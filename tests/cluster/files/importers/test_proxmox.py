"""Import of the resources of a Proxmox VE cluster."""

from __future__ import annotations

import codecs
import json
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from fusion.errors import InvalidInput

GIB = 1 << 30
RESOURCES: list[dict[str, Any]] = [
    {"type": "pool", "pool": "shop", "id": "/pool/shop"},
    {"type": "node", "node": "pve1", "status": "online", "maxcpu": 32, "maxmem": 128 * GIB},
    {"type": "node", "node": "pve2", "status": "offline"},
    *(
        {"type": "storage", "storage": "ceph", "node": node, "shared": 1, "maxdisk": 900 * GIB}
        | {"content": "images,rootdir"}
        for node in ("pve1", "pve2")
    ),
    {"type": "qemu", "vmid": 100, "name": "web 1", "node": "pve1", "status": "running"}
    | {"maxcpu": 2, "cpu": 0.125, "maxmem": 4 * GIB, "maxdisk": 32 * GIB, "template": 0},
    {"type": "lxc", "vmid": 101, "name": "dns", "node": "pve1", "status": "stopped"}
    | {"maxcpu": 1, "cpu": 0, "maxmem": GIB, "maxdisk": 8 * GIB, "hastate": "started"},
    {"type": "qemu", "vmid": 102, "name": "image", "node": "pve1", "template": 1},
    {"type": "qemu", "vmid": 103, "node": "pve2", "status": "unknown"},
]


@pytest.mark.parametrize("wrapped", [False, True])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_nodes_vms_and_shared_storage_are_imported(
    tmp_path: Path, wrapped: bool, encoding: str
) -> None:
    text = json.dumps({"data": RESOURCES} if wrapped else RESOURCES)
    source, file = tmp_path / "pve.json", tmp_path / "estate.yaml"
    source.write_text(text, encoding=encoding)
    imported = import_export(source)
    file.write_text(imported.text, encoding="utf-8")
    found = load(str(file))
    assert [(host.name, host.cores, host.start) for host in found.hosts] == [
        ("pve1", 32, True),
        ("pve2", 32, False),
    ]
    assert [(vm.spec.name, vm.initial_host, vm.start, vm.spec.ha) for vm in found.vms] == [
        ("web-1", "pve1", True, False),
        ("dns", "pve1", False, True),
    ]
    assert [store.capacity_bytes // GIB for store in found.arrays[0].datastores] == [900]
    assert {reason: each.rows for reason, each in imported.inventory.skipped.items()} == {
        "templates": [102],
        "VMs without a size, whose node is down": [103],
    }


def test_vms_of_nodes_that_the_user_may_not_see(tmp_path: Path) -> None:
    source, file = tmp_path / "pve.json", tmp_path / "estate.yaml"
    source.write_text(
        json.dumps([{**each, "node": "pve3"} if "vmid" in each else each for each in RESOURCES])
    )
    imported = import_export(source)
    file.write_text(imported.text, encoding="utf-8")
    assert [(vm.spec.name, vm.initial_host) for vm in load(str(file)).vms] == [
        ("dns", ""),
        ("web-1", ""),  # it runs, and gets its host after all that have one
    ]
    assert "their hosts aren't in the export (pve3)" in " ".join(imported.inventory.assumptions)


def test_other_json_is_refused_with_the_right_command(tmp_path: Path) -> None:
    source = tmp_path / "pve.json"
    for content in (b"[]", b'{"data": 5}', b'[{"type": "node"', codecs.BOM_UTF8 + b"[1]"):
        source.write_bytes(content)
        with pytest.raises(InvalidInput, match="pvesh get /cluster/resources"):
            import_export(source)
