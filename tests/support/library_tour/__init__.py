"""One script that uses every method of the library, in a module for each kind of part.

Each module has ``tour(dc)``. It returns outcomes that depend on neither the world nor timing, and
leaves the datacenter whole.
"""

HOST = {"sockets": 2, "cores": 8, "mhz": 2600, "memory": "64GiB"}
VM = {"vcpus": 1, "mhz": 2000, "memory": "1GiB", "boot": "1s", "shutdown": "1s"}
STORAGE = {
    "standby": True,
    "arrays": [
        {
            "name": "san",
            "devices": [{"name": f"lun-{number}", "size": "1TiB"} for number in (1, 2, 3)],
            "datastores": [{"name": "gold", "devices": ["lun-1"]}],
        }
    ],
}

FILE: dict[str, object] = {
    "datacenter": "tour",
    "hosts": [{"name": "cna-{}", "count": 3, **HOST}],
    "storage": STORAGE,
    "vms": [{"name": "web-{}", "count": 3, **VM}],
    "clients": [{"name": "visits", "vms": "web-1", "every": "1s"}],
    "traffic": [{"name": "calls", "from": "web-1", "to": "web-2", "port": 80, "every": "1s"}],
    "services": [{"name": "shop", "needs": [{"any": "web-*"}]}],
}
