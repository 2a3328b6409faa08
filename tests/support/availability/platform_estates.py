"""Small estates on a platform, and the instants of their events."""

from cluster import Datacenter

VM = {"vcpus": 1, "memory": "1GiB", "boot": "10s", "shutdown": "5s"}


def estate(platform, hosts=3, *, off=0, cluster=None, vms=None, host=None, **keys):
    """Return a file with ``hosts`` that are on, each with one VM: vm-1 is on h1.

    ``vms`` has further keys by the name of a VM, which may be an additional one.
    """
    hardware = {"cores": 8, "memory": "32GiB", **(host or {})}
    entries = {f"vm-{n}": {"initial_host": f"h{n}"} for n in range(1, hosts + 1)}
    for name, more in (vms or {}).items():
        entries[name] = entries.get(name, {}) | more
    return {
        "platform": platform,
        "clusters": [{"name": "lab", **(cluster or {})}],
        "hosts": [
            {"name": f"h{n}", "start": n <= hosts, **hardware} for n in range(1, hosts + off + 1)
        ],
        "vms": [{"name": name, **VM, **it} for name, it in entries.items()],
        **keys,
    }


def simulate(*arguments, seed=1, **keys):
    return Datacenter.simulate(estate(*arguments, **keys), seed=seed)


def cut(dc, *hosts, **options):
    """Cut each of ``hosts`` off the management network."""
    return [dc.fault("partition", host, planes="management", **options) for host in hosts]


def resets(dc, since_s=0.0):
    """Return the time from ``since_s`` to the last reset of each host."""
    return {it.host: it.time_s - since_s for it in dc.events.matching("host.watchdog-reset")}


def starts(dc, since_s=0.0):
    """Return the time from ``since_s`` until HA last gave each VM a host."""
    return {it.vm_name: it.placed_s - since_s for it in dc.failovers if it.placed_s is not None}


def between(least_s, most_s, times_s):
    """Return the names of ``times_s``, all of which must be in the range."""
    assert all(least_s <= time_s <= most_s for time_s in times_s.values()), times_s
    return sorted(times_s)


def running(dc):
    return sorted(vm.name for vm in dc.vms if vm.state == "running")
