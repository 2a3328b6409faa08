"""A datacenter for each path from a CPU load to the response time of the VM ``db``."""

from __future__ import annotations

from typing import Any

#: Instants of the launch's clock between which the load is high.
PEAK_S = (300, 390)

PEAK = {
    "kind": "step",
    "levels": [
        {"at": 0, "percent": 5},
        {"at": PEAK_S[0], "percent": 100},
        {"at": PEAK_S[1], "percent": 5},
    ],
}
WAVE = {"kind": "sine", "mean": 50, "amplitude": 50, "period": "10m"}

_HOSTS = {"name": "h{}", "count": 3, "cores": 4, "memory": "32GiB", "dom0": "none"}
_DB = {"name": "db", "vcpus": 1, "memory": "2GiB", "initial_host": "h1", "boot": "2s"}
_BATCH = _DB | {"name": "batch-{}", "count": 4, "vcpus": 2}
_WRITES = {"set": "45%", "rate": "1GiB/s"}
_ARRAY = {"iops": 5000, "datastores": [{"name": "ds", "capacity": "1TiB"}]}
_FOLLOWING_DISK = {"iops": 3000, "follows": "cpu"}

#: Keys that each path adds to the file, to the hosts, to ``db``, its client and the VMs beside it.
PATHS: dict[str, dict[str, Any]] = {
    "scheduler": {"hosts": {"scheduler": True}},
    "hyper-threads": {"hosts": {"threads_per_core": 2}},
    "numa": {
        "file": {"memory_profiles": {"streams": {"intensity": "90%"}}},
        "hosts": {"numa_nodes": 2, "cores": 16},
        "db": {"memory_profile": "streams"},
        "batch": {"memory_profile": "streams"},
    },
    "disk load": {
        "batch": {"volumes": [{"size": "10GiB", "disk": _FOLLOWING_DISK}]},
    },
    "checkpoints": {
        "file": {"memory_profiles": {"writer": {"idle": "0%", "writes": [_WRITES]}}},
        "db": {
            "memory_profile": "writer",
            "fault_tolerance": {"interval": "500ms", "timeout": "3s"},
        },
        "client": {"time_limit": "250ms"},
        "has_own_load": True,
    },
    "swap": {
        "file": {
            "clusters": [{"name": "default", "memory_overcommit": True}],
            "memory_profiles": {"full": {"zero": "0%", "busy_need": "100%"}},
        },
        "hosts": {"memory": "10GiB"},
        "db": {"memory_profile": "full"},
        "batch": {"memory_profile": "full"},
        "has_own_load": True,
    },
}


def with_path(path: str = "", workload: dict[str, Any] = PEAK, **keys: Any) -> dict[str, Any]:
    """Return a file in which ``workload`` reaches the client of ``db`` by ``path``, if by any."""
    added = PATHS[path] if path else {}
    own_load = {"workload": workload} if added.get("has_own_load") else {}
    return {
        "hosts": [_HOSTS | added.get("hosts", {})],
        "vms": [
            _DB | own_load | added.get("db", {}),
            _BATCH | {"workload": workload} | added.get("batch", {}),
        ],
        "storage": {"arrays": [_ARRAY]},
        "clients": [{"vms": "db", "every": "1s", "time_limit": "40ms", **added.get("client", {})}],
        **added.get("file", {}),
        **keys,
    }
