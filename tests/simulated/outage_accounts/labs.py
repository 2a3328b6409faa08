"""A service on one VM, with parts of datacenter files and faults that take it down."""

from tests.support.experiments.lab_experiments import DB, HOSTS, LAB, fault

SHOP = LAB | {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}
CRASH = fault("host_crash", 2)
SLOW_HOSTS = {"hosts": [HOSTS | {"boot": "20s"}]}
MEMBERS = DB | {"name": "e{}", "count": 3, "initial_host": ["h1", "h2", "h3"]}


def cluster(**keys):
    return {"clusters": [{"name": "main", **keys}]}


def needing(**need):
    return {"vms": [MEMBERS], "services": [{"name": "shop", "needs": [need]}]}


QUEUED = {
    "hosts": [HOSTS | {"count": 2}],
    "vms": [DB | {"restart_priority": "low"}, MEMBERS | {"initial_host": "h1"}],
    **cluster(restarts_per_host=1),
}
MANAGED = {
    "platform": "fusioncompute",
    "storage": {"lease": "9s"},
    "vms": [DB, MEMBERS],
    "vrm": {"vms": ["e1", "e2"], "takeover": "30s"},
}
FULL = {
    "vms": [
        DB | {"memory": "20GiB"},
        DB | {"name": "e{}", "count": 2, "memory": "20GiB", "initial_host": ["h2", "h3"]},
    ]
}
