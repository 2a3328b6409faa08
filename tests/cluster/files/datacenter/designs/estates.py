"""An estate, new hardware for it, and a folder to write such files to."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import DatacenterFileError
from cluster.files.datacenter.loader import load, load_checked
from fusion.policy.launch_space import allocated_at_launch
from fusion.spec import Datacenter, VmSpec
from fusion.units import GIB

ALL = ["hosts", "storage", "clusters"]
VM = {"vcpus": 2, "memory": "8GiB"}
OLD = {"cores": 16, "mhz": 2000, "memory": "128GiB"}
NEW = [{"name": "pve{}", "count": 3, "cores": 32, "mhz": 3000, "memory": "256GiB", "dom0": "none"}]
CEPH = {"pools": [{"name": "ceph", "like": "ceph", "hosts": "pve*", "disks": "2TiB"}]}
ZFS = {"local": [{"name": "zfs", "hosts": "pve*", "capacity": "2TiB", "replication": "15m"}]}


def disks(*datastores: str, **more: Any) -> dict[str, Any]:
    return {"volumes": [{"size": "100GiB", "datastore": each, **more} for each in datastores]}


def san(**used_gib: int) -> dict[str, Any]:
    stores = [{"name": it, "capacity": "4TiB", "used": n * GIB} for it, n in used_gib.items()]
    return {"arrays": [{"name": "san", "datastores": stores}]}


ESTATE: dict[str, Any] = {
    "platform": "vsphere",
    "clusters": [
        {
            "name": "prod",
            "memory_overcommit": {"counts": "used"},
            "cpu_baseline": "broadwell",
            "rules": [
                {"name": "apart", "kind": "keep-apart", "vms": "*-[12]", "strength": "should"},
                {"name": "licence", "kind": "vms-to-hosts", "vms": "db", "hosts": "esx*"},
            ],
        },
        {
            "name": "test",
            "ha": False,
            "memory_overcommit": {"counts": "used"},
            "rules": [{"name": "apart", "kind": "keep-apart", "vms": ["ci-1", "ci-2"]}],
        },
    ],
    "hosts": [
        {"name": "esx{}", "count": 2, "cluster": "prod", "cpu_generation": "skylake", **OLD}
        | {"numa_nodes": 2},
        {"name": "esx-t{}", "count": 2, "cluster": "test", **OLD},
    ],
    "storage": san(gold=300, silver=100),
    "vms": [
        {"name": "web-{}", "count": 3, "cluster": "prod", "memory_used": "50%", **VM}
        | {"initial_host": ["esx1", "esx2"], **disks("gold")},
        {"name": "db", "cluster": "prod", "pinned_to": "esx1", "numa": 0, **VM, **disks("gold")},
        {"name": "ci-{}", "count": 2, "cluster": "test", **VM, **disks("silver")},
    ],
    "services": [{"name": "shop", "needs": [{"any": "web-*"}, {"all": "db"}]}],
    "clients": [{"vms": "db"}],
}

#: A design for ``ESTATE``.
DESIGN: dict[str, Any] = {"replaces": ALL, "platform": "proxmox", "hosts": NEW, "storage": CEPH}


class Files:
    """Writes files into ``folder``, each with the one before it as its base."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def write(self, *trees: dict[str, Any], name: str = "file") -> str:
        for row, tree in enumerate(trees):
            base = {"base": f"{name}{row - 1}.yaml"} if row else {}
            path = self.folder / f"{name}{row}.yaml"
            path.write_text(json.dumps(base | tree, indent=1), encoding="utf-8")
        return str(path)

    def load(self, *trees: dict[str, Any]) -> Datacenter:
        return load(self.write(*trees))

    def dropped(self, *trees: dict[str, Any]) -> dict[str, list[str]]:
        _, checked = load_checked(self.write(*trees))
        found: dict[str, list[str]] = {}
        for each in checked.content.dropped:
            found.setdefault(each.key, []).extend(each.names)
        return found

    def refusal(self, *trees: dict[str, Any]) -> str:
        with pytest.raises(DatacenterFileError) as error:
            self.load(*trees)
        return str(error.value)


def vms_of(datacenter: Datacenter) -> dict[str, VmSpec]:
    return {vm.spec.name: vm.spec for vm in datacenter.vms}


def used_gib(datacenter: Datacenter) -> dict[str, float]:
    return {name: size / GIB for name, size in allocated_at_launch(datacenter).items()}
