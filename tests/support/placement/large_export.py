"""Made-up export of RVTools in the shape of a real estate: many small clusters, some too full.

It has 20 hosts in 11 clusters, and 295 VMs of which 258 run. The seed changes the sizes, loads and
datastores of VMs, but not which cluster has which problem.
``python -m tests.support.placement.large_export FOLDER`` writes one.
"""

from __future__ import annotations

import csv
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

type Row = dict[str, Any]

_MHZ = 2600
_CORES = 48
_MIB_IN_GIB = 1024
_SERVER = {"VI SDK Server": "vcenter.corp.example.org"}


@dataclass(frozen=True)
class Shape:
    """Cluster of the export."""

    name: str  # in the export and in the imported file
    hosts: int
    host_gib: int
    running: int
    stopped: int
    configured: float  # memory of all running VMs, as a share of that of one host
    consumed: float  # likewise
    datastores: tuple[str, ...]
    ha: bool = True
    on_local_disks: int = 0  # running VMs


SHAPES = (
    Shape("prod-general", 2, 768, 58, 8, 1.63, 1.42, ("san-prod-01", "san-prod-02", "nfs-common")),
    Shape("prod-apps", 2, 768, 47, 6, 1.41, 1.22, ("san-prod-02", "san-apps-01")),
    Shape("prod-databases", 2, 1024, 36, 3, 1.24, 1.08, ("san-db-01", "san-db-02")),
    Shape("management", 2, 512, 18, 2, 0.55, 0.35, ("san-mgmt-01", "nfs-common")),
    Shape("dmz", 2, 512, 14, 1, 0.17, 0.10, ("san-dmz-01",)),
    Shape("desktops", 2, 512, 24, 5, 0.70, 0.45, ("san-vdi-01",)),
    Shape("test-lab", 2, 384, 22, 8, 0.75, 0.40, ("san-test-01", "nfs-common"), ha=False),
    Shape("telephony", 2, 256, 12, 1, 0.50, 0.40, ("san-voice-01",), on_local_disks=4),
    Shape("backup", 2, 256, 9, 1, 0.45, 0.30, ("nfs-common",), on_local_disks=1),
    Shape("branch-north", 1, 256, 10, 1, 0.60, 0.45, (), on_local_disks=10),
    Shape("licensing", 1, 256, 8, 1, 0.35, 0.20, ("san-mgmt-01",)),
)

#: Clusters by what the loss of a host does to them.
OVERFILLED = ("prod-general", "prod-apps", "prod-databases")
HEALTHY = ("management", "dmz", "desktops")
WITHOUT_HA = ("test-lab",)
WITH_LOCAL_DISKS = ("telephony", "backup", "branch-north")
WITH_ONE_HOST = ("branch-north", "licensing")
LARGEST = "prod-general"


def large_export(folder: Path, seed: int = 1, *, has_types: bool = False) -> Path:
    """Write the export to ``folder`` as CSV files, and return the folder.

    As in public workbooks, datastores have no type, unless it ``has_types``.
    """
    return write_sheets(folder, large_sheets(seed, has_types=has_types))


def write_sheets(folder: Path, sheets: dict[str, list[Row]]) -> Path:
    """Write ``sheets`` to ``folder`` as CSV files, and return the folder."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, rows in sheets.items():
        titles = list(dict.fromkeys(title for row in rows for title in row | _SERVER))
        with (folder / f"RVTools_tab{name}.csv").open("w", encoding="utf-8", newline="") as file:
            writer = csv.DictWriter(file, titles)
            writer.writeheader()
            writer.writerows(_SERVER | row for row in rows)
    return folder


def large_sheets(seed: int = 1, *, has_types: bool = False) -> dict[str, list[Row]]:
    """Return the rows of each sheet, for tests that change some before they write them."""
    random = Random(seed)
    hosts: list[Row] = []
    vms: list[Row] = []
    mounts: dict[str, list[str]] = {}
    for shape in SHAPES:
        names = [_host_name(random, len(hosts) + k + 1) for k in range(shape.hosts)]
        vms += _vms(random, shape, names)
        for name in names:
            hosts.append(_host(shape, name, vms))
            for datastore in (*shape.datastores, _local_datastore(name)):
                mounts.setdefault(datastore, []).append(name)
    info = ("Powerstate", "CPUs", "Memory", "Total disk capacity MiB", "Path", "Cluster")
    return {
        "vInfo": _columns(vms, *info),
        "vCPU": _columns(vms, "Max", "Overall"),
        "vMemory": _columns(vms, "Consumed", "Reservation"),
        "vHost": hosts,
        "vCluster": [
            {"Name": shape.name, "NumHosts": shape.hosts, "HA enabled": shape.ha}
            for shape in SHAPES
        ],
        "vDatastore": [_datastore(name, names, vms, has_types) for name, names in mounts.items()],
    }


def _columns(vms: Sequence[Row], *titles: str) -> list[Row]:
    return [{title: vm[title] for title in ("VM", *titles, "Host")} for vm in vms]


def _host_name(random: Random, number: int) -> str:
    """Return a long name from which no pattern tells the cluster."""
    model = random.choice(("r740xd", "dl380g10", "ucsb200"))
    return f"fra-dc1-{model}-esx{random.randrange(10, 100)}{number:02}.corp.example.org"


def _local_datastore(host: str) -> str:
    return f"{host.partition('.')[0]}-local"


def _vms(random: Random, shape: Shape, hosts: Sequence[str]) -> Iterator[Row]:
    """Yield the VMs of a cluster, of unequal sizes, on hosts that are about equally full."""
    weights = [random.choice((1, 1, 2, 2, 2, 4, 4, 8)) for _ in range(shape.running)]
    gib_per_weight = shape.configured * shape.host_gib / sum(weights)
    running_gib = [max(round(weight * gib_per_weight), 1) for weight in weights]
    stopped_gib = [random.choice((2, 4, 8)) for _ in range(shape.stopped)]
    taken_gib = dict.fromkeys(hosts, 0)
    for index, gib in enumerate([*sorted(running_gib, reverse=True), *stopped_gib]):
        name = f"{shape.name}-vm{index + 1:02}"
        host = min(hosts, key=taken_gib.__getitem__)
        taken_gib[host] += gib
        runs = index < shape.running
        is_local = index < shape.on_local_disks or not shape.datastores
        datastore = _local_datastore(host) if is_local else random.choice(shape.datastores)
        vcpus = min(max(gib // 8 * 2, 1), 16)
        consumed_gib = gib * shape.consumed / shape.configured * random.uniform(0.9, 1.1)
        yield {
            "VM": name,
            "Powerstate": "poweredOn" if runs else "poweredOff",
            "CPUs": vcpus,
            "Memory": gib * _MIB_IN_GIB,
            "Total disk capacity MiB": random.choice((40, 80, 120, 250, 500)) * _MIB_IN_GIB,
            "Path": f"[{datastore}] {name}/{name}.vmx",
            "Cluster": shape.name,
            "Host": host,
            "Max": vcpus * _MHZ,
            "Overall": round(vcpus * _MHZ * random.uniform(0.01, 0.2)) if runs else 0,
            "Consumed": round(consumed_gib * _MIB_IN_GIB) if runs else 0,
            "Reservation": 0,
        }


def _host(shape: Shape, name: str, vms: Sequence[Row]) -> Row:
    own = [vm for vm in vms if vm["Host"] == name]
    memory_mib = shape.host_gib * _MIB_IN_GIB
    return {
        "Host": name,
        "Datacenter": "Frankfurt",
        "Cluster": shape.name,
        "CPU Model": "Intel(R) Xeon(R) Gold 6252 CPU",
        "Speed": _MHZ,
        "# CPU": 2,
        "# Cores": _CORES,
        "CPU usage %": round(100 * sum(vm["Overall"] for vm in own) / (_CORES * _MHZ)),
        "# Memory": memory_mib,
        "Memory usage %": round(100 * sum(vm["Consumed"] for vm in own) / memory_mib),
    }


def _datastore(name: str, hosts: Sequence[str], vms: Sequence[Row], has_type: bool) -> Row:
    own = [vm for vm in vms if vm["Path"].startswith(f"[{name}]")]
    provisioned_mib = sum(vm["Total disk capacity MiB"] for vm in own)
    row = {
        "Name": name,
        "Capacity MiB": provisioned_mib + 2048 * _MIB_IN_GIB,
        "In Use MiB": round(0.7 * provisioned_mib),
        "# Hosts": len(hosts),
        "Hosts": ", ".join(hosts),
    }
    if has_type:
        row["Type"] = "NFS" if name.startswith("nfs") else "VMFS"
    return row


if __name__ == "__main__":
    large_export(Path(sys.argv[1]))
