"""Experiments on three hosts with the VM ``db`` on the first, written as dictionaries."""

import json
from unittest.mock import patch

from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import NO_CONTROL

HOSTS = {"name": "h{}", "count": 3, "cores": 8, "memory": "32GiB"}
DB = {"name": "db", "vcpus": 1, "memory": "2GiB", "initial_host": "h1", "boot": "5s"}
LAB = {"datacenter": "lab", "hosts": [HOSTS], "vms": [DB]}
CLIENT = {"clients": [{"vms": "db", "every": "1s"}]}
WITH_PORT = {
    "networks": {"port_groups": [{"name": "lan", "vlan": 10}]},
    "vms": [DB | {"nics": [{"port_group": "lan"}]}],
}
VSPHERE = {"platform": "vsphere"}
PROXMOX = {"platform": "proxmox"}
POOL = {"storage": {"pools": [{"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1TiB"}]}}


def fault(kind, at, targets="h1", **more):
    return {"kind": kind, "at": at, **({"targets": targets} if targets else {}), **more}


def db_with(**keys):
    return {"vms": [DB | keys]}


def write_experiment(folder, datacenter, faults, duration, **keys):
    (folder / "dc.yaml").write_text(json.dumps(LAB | datacenter))
    usual = {"question": "Well?", "datacenter": "dc.yaml", "settle": 3}
    file = folder / "x.yaml"
    file.write_text(json.dumps(usual | {"faults": faults, "duration": duration} | keys))
    return str(file)


def simulate(folder, datacenter, faults, duration, **keys):
    """Return the evidence without a control, which would double the cost."""
    loaded = load(write_experiment(folder, datacenter, faults, duration, **keys))
    return carry_out(loaded, control=NO_CONTROL)


def only_one_launch():
    """Let a second launch fail, also in a copy of this process."""
    unused = [SimulatedWorld.launch]

    def launch_once(world):
        launch = unused.pop()
        launch(world)

    return patch.object(SimulatedWorld, "launch", launch_once)
