"""Recorded experiments with one fault of any kind."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from cluster import Datacenter, Fault
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.faults.kinds import FaultKind, PartyRole

TARGETS = {
    PartyRole.HOST: "cna-1",
    PartyRole.ARRAY: "san-1",
    PartyRole.VM: "web-1",
    PartyRole.DATASTORE: "gold",
    PartyRole.UPLINK: "cna-1.eth0",
    PartyRole.PHYSICAL_SWITCH: "*",
    PartyRole.VRM_NODE: "vrm-1",
    PartyRole.ARRAY_NODE: "san-1-a",
    PartyRole.SITE: "paris",
}

#: Kinds that operators can start in a simulated datacenter, which has no nodes of Ray.
BY_HAND = tuple(kind for kind in FaultKind if kind is not FaultKind.NODE_LOSS)


def _files(kind: FaultKind) -> dict[str, Any]:
    """Return an experiment in the smallest datacenter that has a target for ``kind``."""
    role = kind.spec.targets[0]
    fault = {"kind": kind.value, "at": "1s", **kind.spec.example}
    fault |= {"lasts": "12s"} if kind.spec.has_duration else {}
    fault |= {"targets": TARGETS[role]} if role in TARGETS else {}
    host = {"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2600, "memory": "64GiB", "boot": "2s"}
    vm = {"name": "web-{}", "count": 2, "vcpus": 2, "mhz": 2000, "memory": "4GiB", "boot": "3s"}
    array = {"name": "san-1", "datastores": [{"name": "gold", "capacity": "1TiB"}]}
    datacenter = {
        "datacenter": "paris",
        "hosts": [host | {"nics": [{"name": "eth0", "link": "10Gbit/s"}]}],
        "vms": [vm],
        "storage": {"arrays": [array], "standby": role is PartyRole.ARRAY_NODE},
        "vrm": {"standby": role is PartyRole.VRM_NODE},
        "clients": [{"vms": ["web-{}"], "every": "1s"}],
        "services": [{"name": "shop", "needs": [{"all": "web-*"}]}],
        "hosts_per_process": 2 if kind is FaultKind.NODE_LOSS else 1,
    }
    if kind is FaultKind.DISK_LOSS:
        pool = {"name": "tank", "like": "vsan", "hosts": "cna-*", "disks": "1TiB"}
        datacenter["storage"] = {"pools": [pool]}
    if kind.spec.needs_switch:
        datacenter["networks"] = {}
    if role is PartyRole.SITE:
        groups = [{"name": "shop", "vms": "web-*", "every": "10s"}]
        datacenter |= {"second_site": {"name": "lyon"}, "site_groups": groups}
    return {
        "datacenter.yaml": datacenter,
        "experiment.yaml": {
            "experiment": "one-fault",
            "question": "What do users lose?",
            "datacenter": "datacenter.yaml",
            "settle": "2s",
            "duration": "30s" if kind.spec.stops_vms else "18s",
            "faults": [fault],
            "expectations": ["violations == 0"],
        },
    }


def datacenter_for(kind: FaultKind) -> dict[str, Any]:
    """Return the keys of the smallest datacenter that has a target for ``kind``."""
    return _files(kind)["datacenter.yaml"]


def start_fault(dc: Datacenter, kind: FaultKind) -> Fault:
    """Start a fault by hand in ``datacenter_for(kind)``."""
    role = kind.spec.targets[0]
    return dc.fault(kind, *([TARGETS[role]] if role in TARGETS else []), **kind.spec.example)


def recorded_under(kind: FaultKind, folder: Path) -> Run:
    """Run the experiment of ``kind``, with its state history in ``folder / "run"``."""
    for name, content in _files(kind).items():
        (folder / name).write_text(json.dumps(content), "utf-8")
    loaded = load(str(folder / "experiment.yaml"))
    run = run_in_new_world(loaded, faulted=True, history_file=folder / "run").run
    assert not run.aborted
    return run
