"""CPU time of everyday features on a small estate and a large one, to find what grows too fast."""

import json

import pytest

from tests.benchmarks.bench_breadth import PARTS, WEB
from tests.benchmarks.commands import Commands

HOST = {"sockets": 2, "cores": 24, "mhz": 2600, "memory": "512GiB"}
#: Tiers of a cluster: memory, volume sizes, and mean load in percent.
TIERS = {
    "web": ("4GiB", ["60GiB"], 12),
    "app": ("16GiB", ["80GiB", "100GiB"], 20),
    "db": ("32GiB", ["80GiB", "500GiB", "200GiB"], 30),
}
EXPERIMENT = {
    "question": "Is the service back in time after a host failure?",
    "datacenter": "estate.yaml",
    "duration": "3m",
    "faults": [{"kind": "host_crash", "at": "10s", "targets": {"host_of": WEB}}],
    "expectations": ["downtime_s of c1 <= 10m"],
}


def estate(clusters, hosts, vms_per_host):
    """Return a file with DRS, a distributed switch, two arrays, and a last cluster on a vSAN."""
    on_arrays = [f"c{number}" for number in range(1, clusters)]
    names = [*on_arrays, "vsan"]
    arrays = [
        {
            "name": f"san-{side}",
            "datastores": [{"name": f"{name}-{side}", "capacity": "200TiB"} for name in on_arrays],
        }
        for side in (1, 2)
    ]
    pool = {"name": "tank", "like": "vsan", "hosts": "vsan-*", "disks": "32TiB"}
    return {
        "datacenter": "breadth",
        "platform": "vsphere",
        "clusters": [{"name": name, "drs": True} for name in names],
        "hosts": [
            HOST | {"name": f"{name}-esx{{}}.example.org", "count": hosts, "cluster": name}
            for name in names
        ],
        "storage": {"arrays": arrays, "pools": [pool]},
        "networks": {
            "port_groups": [{"name": name, "vlan": vlan} for vlan, name in enumerate(names, 100)]
        },
        "vms": [vms for name in names for vms in vm_groups(name, hosts * vms_per_host)],
        "services": [{"name": name, "needs": [{"any": f"{name}-web-[12]"}]} for name in names],
    }


def vm_groups(cluster, vms):
    for place, (tier, (memory, sizes, mean)) in enumerate(TIERS.items()):
        datastore = "tank" if cluster == "vsan" else f"{cluster}-{1 + place % 2}"
        yield {
            "name": f"{cluster}-{tier}-{{}}",
            "count": vms // len(TIERS),
            "cluster": cluster,
            "vcpus": 2,
            "memory": memory,
            "volumes": [{"size": size, "datastore": datastore} for size in sizes],
            "nics": [{"port_group": cluster}],
            "workload": {"kind": "sine", "mean": mean, "amplitude": 8, "period": "24h"},
        }


#: With 8 hosts and 48 VMs, and with 72 hosts and 864 VMs.
ESTATES = {"small": estate(2, 4, 6), "large": estate(6, 12, 12)}


@pytest.mark.parametrize("part", PARTS)
def test_everyday_features(part, tmp_path_factory):
    commands, spent_s = Commands(tmp_path_factory.mktemp("breadth")), {}
    # The first run compiles the code.
    for size in "small", *ESTATES:
        folder = tmp_path_factory.mktemp(size)
        (folder / "estate.yaml").write_text(json.dumps(ESTATES[size]), encoding="utf-8")
        (folder / "host-dies.yaml").write_text(json.dumps(EXPERIMENT), encoding="utf-8")
        commands.variables["FUSION_HOME"] = str(folder / "home")
        ended = commands.run(f"python -m tests.benchmarks.bench_breadth {part}", folder=folder)
        spent_s[size] = json.loads(ended.output)
    print(f"\n{part + ': growth of 9 to 18 is linear':50}{'small':>9}{'large':>9}{'growth':>8}")
    for name, small_s in spent_s["small"].items():
        large_s = spent_s["large"][name]
        growth = large_s / max(small_s, 0.01)  # the resolution of other processes' times
        print(f"{name:50}{small_s:9.3f}{large_s:9.3f}{growth:8.1f}")
