"""Test your own controller: this one adds web servers while their CPUs are busy."""

from statistics import mean

from cluster import Datacenter

FILE = {
    "platform": "none",  # quick demo timers
    "hosts": [
        {"name": "cna-{}", "count": 2, "sockets": 2, "cores": 8, "mhz": 2600, "memory": "64GiB"}
    ],
    "vms": [{"name": "web-{}", "count": 2, "vcpus": 2, "mhz": 2000, "memory": "2GiB"}],
}


def control(dc: Datacenter) -> None:
    servers = dc.vms.matching("web-*")
    busy = mean((vm.cpu_used_mhz or 0) / (vm.vcpus * vm.vcpu_mhz) for vm in servers)
    if busy > 0.6:
        added = dc.vms.create(f"web-{len(servers) + 1}", vcpus=2, start=True)
        print(f"CPU usage is {busy:.0%} at {dc.now:.0f} s: added {added} on {added.host}")


with Datacenter.simulate(FILE) as dc:
    dc.fault("load_burst", "web-1", "web-2", percent=85, duration="10m")
    for _ in range(20):
        dc.run("1m")
        control(dc)
    print(f"{len(dc.vms)} web servers at the end")
