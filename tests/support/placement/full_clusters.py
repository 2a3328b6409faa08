"""Generated clusters whose unequal VMs just fit after a failure, or just do not.

There, each difference between a forecast and the VRM leaves a VM without a host.
"""

import json
import random
import warnings
from collections import Counter
from contextlib import contextmanager

from cluster import Datacenter
from cluster.files.datacenter.loader import check_file
from cluster.studies.answers import answers
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import overview_of
from fusion.policy.launch import place_launch
from fusion.studies.estate import NO_HOST
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched

WORKLOADS = (
    {"kind": "constant", "percent": 5},
    {"kind": "constant", "percent": 60},
    {"kind": "sine", "mean": 40, "amplitude": 35, "period": "10m", "phase": "spread"},
    {"kind": "bursts", "base": 5, "peak": 90, "mean_gap": "1m", "mean_burst": "20s"},
)

#: A long boot keeps a roll from giving its host back to VMs that wait.
HOST = {"dom0": "none", "boot": "5m"}

#: Time in which HA has restarted all that it can.
FAILOVER_S = 90


def _with_controllers(content):
    for number, host in enumerate(content["hosts"], start=1):
        host["memory"] = f"{int(host['memory'].removesuffix('GiB')) + 4 * number}GiB"
        controller = {"name": f"cvm{number}", "vcpus": 2 * number, "memory": f"{4 * number}GiB"}
        content["vms"].append(controller | {"pinned_to": host["name"], "belongs_to_host": True})


def _with_numa_nodes(content):
    for host in content["hosts"]:
        host["numa_nodes"] = 2


def _with_used_memory(content):
    content["clusters"][0]["memory_overcommit"] = {"counts": "used"}
    for group in content["vms"]:
        group.update(memory_used=group["memory"], memory="24GiB")


def _with_little_swap_space(content):
    content["clusters"][0]["memory_overcommit"] = {"ratio": 1.1}
    array = {"name": "san", "datastores": [{"name": "small", "capacity": "60GiB"}]}
    content["storage"] = {"arrays": [array]}


VARIANTS = (None, _with_controllers, _with_numa_nodes, _with_used_memory, _with_little_swap_space)


def full_cluster(seed, variant=None):
    """Return a datacenter file whose VMs nearly fill all but one or two of its hosts."""
    draw = random.Random(seed)
    sizes_gib = [draw.choice((32, 32, 48)) for _ in range(draw.randint(3, 5))]
    hosts = [
        {"name": f"h{number}", "cores": 16, "memory": f"{size}GiB", **HOST}
        for number, size in enumerate(sizes_gib, start=1)
    ]
    spare_hosts = draw.choice((1, 2)) if len(hosts) > 3 else 1
    left_gib = int(sum(sorted(sizes_gib)[:-spare_hosts]) * draw.uniform(0.8, 1.0))
    vms = []
    while left_gib > 0:
        size_gib = min(draw.choice((2, 3, 5, 7, 11, 16)), left_gib)
        count = min(draw.choice((1, 1, 2, 3)), left_gib // size_gib)
        vms.append(_group(draw, f"g{len(vms) + 1}-{{}}", count, size_gib, hosts))
        left_gib -= count * size_gib
    cluster = {
        "name": "default",
        "placement": draw.choice(("balance", "balance", "pack")),
        "restarts_per_host": draw.choice((1, 2, 8, 8)),
    }
    if several := [group for group in vms if group["count"] > 1 and draw.random() < 0.1]:
        kind = draw.choice(("keep-apart", "keep-together"))
        members = several[0]["name"].format("*")
        cluster["rules"] = [{"name": "rule", "kind": kind, "vms": members, "strength": "should"}]
    content = {
        "datacenter": "full",
        "seed": seed,
        "clusters": [cluster],
        "hosts": hosts,
        "vms": vms,
    }
    if draw.random() < 0.3:
        pool = {"name": "tank", "like": "ceph", "hosts": "h*", "disks": "4TiB"}
        content["storage"] = {"pools": [pool]}
    if variant is not None:
        variant(content)
    return content


def _group(draw, name, count, size_gib, hosts):
    group = {
        "name": name,
        "count": count,
        "vcpus": draw.choice((1, 2, 4)),
        "memory": f"{size_gib}GiB",
        "boot": draw.choice(("1s", "2s", "5s")),
        "workload": draw.choice(WORKLOADS),
        "restart_priority": draw.choice(("high", "medium", "medium", "low")),
    }
    if draw.random() < 0.2:
        group["initial_host"] = draw.choice(hosts)["name"]
    return group


def unequal_vms(priority_of_db, hosts):
    """Return a file in which ``db`` fits on h2 only if HA restarts it before ``web``."""
    sizes = {"web": (7, "h1"), "db": (16, "h1"), "app-1": (7, "h2"), "app-2": (7, "h2")}
    sizes |= {f"app-{number}": (7, "h3") for number in (3, 4, 5)}
    vms = [
        {"name": name, "vcpus": 1, "memory": f"{size_gib}GiB", "initial_host": host}
        for name, (size_gib, host) in sizes.items()
    ]
    vms[1]["restart_priority"] = priority_of_db
    group = {"name": "h{}", "count": hosts, "cores": 8, "memory": "32GiB", **HOST}
    return {"datacenter": "lab", "hosts": [group], "vms": vms}


class Comparison:
    """Forecasts for a file beside its simulations. ``tried`` counts promises by their source."""

    def __init__(self, content, folder):
        self._file = folder / "full.yaml"
        self._file.write_text(json.dumps(content), encoding="utf-8")
        self._checked = check_file(str(self._file))
        self._datacenter = self._checked.expand()
        self._estate = estate_of_file(self._checked, self._datacenter)
        self._hosts = [host.name for host in self._datacenter.hosts]
        self._losses = answers(self._checked, ["host:any"], [], 3600.0).losses["host:any"]
        self.tried = Counter()

    def differences(self):
        return [*self._of_launch(), *self.between_studies(), *self._of_studies(), *self._of_roll()]

    @contextmanager
    def _simulation(self):
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", RuntimeWarning)  # of VMs without room at the launch
            with Datacenter.simulate(self._file) as dc:
                yield dc

    def _of_launch(self):
        with self._simulation() as dc:
            simulated = {vm.name: self._hosts.index(vm.host) for vm in dc.vms if vm.host}
        if place_launch(self._datacenter, {}).row_of != simulated:
            yield "the launch differs from its plan"

    def between_studies(self):
        """Yield where the engine and the overview differ from the plan and from ``--lose``."""
        planned = place_launch(self._datacenter, {}).row_of
        rows = launched(self._estate, InitialPlacement(self._estate)).vm_host.tolist()
        if rows != [planned.get(vm, NO_HOST) for vm in self._estate.vm_names]:
            yield "the study engine differs from the plan of the launch"
        (cluster,) = overview_of(self._checked, self._estate, 3600.0).clusters
        if cluster.survives and any(loss.left_out for loss in self._losses):
            yield "the overview tolerates a failure that --lose does not"

    def _of_studies(self):
        for loss in self._losses:
            if loss.vms and not loss.left_out:
                self.tried["study"] += 1
                with self._simulation() as dc:
                    if down := _down_after_crash(dc, *loss.hosts):
                        yield f"the study has room without {loss.what}, but {down} wait"

    def _of_roll(self):
        *others, patched = self._hosts
        for host in others:
            with self._simulation() as dc:
                plan = dc.hosts.roll_maintenance(patched, dry_run=True)
                if not plan.passed or plan.without_reserve_s:
                    return
                self.tried["roll"] += 1
                dc.hosts.roll_maintenance(patched, wait=False)
                dc.wait_until(lambda: dc.hosts[patched].state == "booting")
                if down := _down_after_crash(dc, host):
                    yield f"the roll has a reserve without {host}, but {down} wait"


def _down_after_crash(dc, host):
    lost = {vm.name for vm in dc.vms if vm.host == host and not vm.belongs_to_host}
    dc.fault("host_crash", host)
    for _ in range(0, FAILOVER_S, 5):
        dc.run("5s")
        lost -= {
            it["name"]
            for it in dc.vms.to_dicts()
            if it["host"] != host and it["state"] == "running"
        }
        if not lost:
            break
    return sorted(lost)
