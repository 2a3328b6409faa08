"""Seeded designs with a pool or with replicated disks, tight in memory or in space."""

from __future__ import annotations

import json
import random

#: Shares of the memory of all hosts but one that the VMs have.
_MEMORY_FILLINGS = 0.5, 0.8, 0.95, 1.1, 1.25

#: Shares of one host's local datastore that the data of all VMs needs.
_SPACE_FILLINGS = 0.4, 0.9, 1.05, 1.3, 1.6

#: Clusters whose VMs have swap files.
SWAPPING = [{"name": "c", "memory_overcommit": True}]


def replicated(capacity="2TiB", vm=None, **keys):
    """Return three hosts with one VM of 500 GiB each."""
    volumes = [{"size": "500GiB", "thin": False}]
    group = {"name": "v{}", "count": 3, "vcpus": 1, "memory": "8GiB", "volumes": volumes}
    local = {"name": "zfs", "hosts": "h*", "capacity": capacity, "replication": "15m"}
    return {
        "hosts": [{"name": "h{}", "count": 3, "cores": 16, "memory": "128GiB"}],
        "storage": {"local": [local]},
        "vms": [group | (vm or {})],
        **keys,
    }


def design(seed, scale=1):
    """Return the keys of a datacenter file, with ``scale`` times the usual number of VMs."""
    rng = random.Random(seed)
    hosts = rng.randint(3, 5)
    vms = [_vm(rng, number) for number in range(scale * rng.randint(2 * hosts, 3 * hosts))]
    memory_gib = sum(vm["memory"] for vm in vms) / (hosts - 1) / rng.choice(_MEMORY_FILLINGS)
    data_gib = sum(volume["size"] for vm in vms for volume in vm["volumes"])
    for vm in vms:
        vm["memory"] = f"{vm['memory']}GiB"
        for volume in vm["volumes"]:
            volume["size"] = f"{volume['size']}GiB"
    cluster = {"name": "prod"}
    if rng.random() < 0.3:
        cluster["memory_overcommit"] = {"counts": "used"}
    if rng.random() < 0.3:
        cluster["rules"] = [{"name": "apart", "kind": "keep-apart", "vms": ["vm0", "vm1"]}]
    storage = _replicated(rng, data_gib) if seed % 2 else _pool(rng, hosts, data_gib)
    size = {"cores": 32 * scale, "memory": f"{max(round(memory_gib), 18)}GiB", "dom0": "none"}
    return {
        "platform": rng.choice(["proxmox", "proxmox", "vsphere", "fusioncompute"]),
        "clusters": [cluster],
        "hosts": [{"name": "h{}", "count": hosts, **size}],
        "storage": storage,
        "vms": vms,
        "clients": [{"vms": "all", "every": "10s"}],
    }


def written(folder, keys, name="design.yaml"):
    path = folder / name
    path.write_text(json.dumps(keys), "utf-8")
    return str(path)


def _vm(rng, number):
    volumes = [
        {"size": rng.choice([40, 100, 250]), "thin": rng.random() < 0.4}
        for _ in range(rng.choice([1, 1, 2]))
    ]
    vm = {"name": f"vm{number}", "vcpus": 2, "memory": rng.choice([2, 4, 8, 16]), "boot": "1s"}
    if number > 1 and rng.random() < 0.15:
        vm |= rng.choice([{"ha": False}, {"start": False}, {"restart_priority": "high"}])
    return vm | {"volumes": volumes}


def _replicated(rng, data_gib):
    capacity_gib = round(0.6 * data_gib / rng.choice(_SPACE_FILLINGS)) + 260
    local = {"name": "zfs", "hosts": "h*", "capacity": f"{capacity_gib}GiB", "replication": "15m"}
    if rng.random() < 0.5:
        local["used"] = f"{capacity_gib // 2}GiB"
    return {"local": [local]}


def _pool(rng, hosts, data_gib):
    like, copies = rng.choice([("ceph", 3), ("ceph", 3), ("ceph", 2), ("vsan", 2)])
    filling = rng.choice([0.3, 0.6, 0.75, 0.85])
    disks = f"{round(data_gib * copies / hosts / filling)}GiB"
    pool = {"name": "tank", "like": like, "hosts": "h*", "copies": copies, "disks": disks}
    return {"pools": [pool | {"used": f"{data_gib}GiB"}]}
