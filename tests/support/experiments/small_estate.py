"""Experiments on three small clusters: ``a`` and ``b`` use ``san-1``, and ``c`` uses ``san-2``."""

import json
from contextlib import contextmanager
from unittest.mock import patch

from cluster.tools.chaos.file import load
from fusion.chaos.experiment.estate_part import WHOLE

CLUSTERS = "abc"


def vm(name, cluster, host=1, **keys):
    disk = {"size": "10GiB", "datastore": f"ds-{cluster}"}
    usual = {"vcpus": 1, "memory": "2GiB", "boot": "5s", "volumes": [disk]}
    return usual | {"name": name, "cluster": cluster, "initial_host": f"{cluster}{host}"} | keys


def hosts(cluster, **keys):
    usual = {"count": 3, "cores": 8, "memory": "32GiB", "rack": f"rack-{cluster}"}
    return usual | {"name": cluster + "{}", "cluster": cluster} | keys


def array(name, *clusters, **keys):
    stores = [{"name": f"ds-{cluster}", "capacity": "1TiB"} for cluster in clusters]
    return {"name": name, "datastores": stores} | keys


VMS = [vm("web-{}", "a", count=2), vm("db", "b"), vm("mail", "c")]
ESTATE = {
    "datacenter": "estate",
    "clusters": [{"name": name} for name in CLUSTERS],
    "hosts": [hosts(name) for name in CLUSTERS],
    "storage": {"arrays": [array("san-1", "a", "b"), array("san-2", "c"), array("spare", "x")]},
    "vms": VMS,
    "services": [{"name": "shop", "needs": [{"any": "web-*"}]}],
}
EXPERIMENT = {
    "question": "Well?",
    "datacenter": "estate.yaml",
    "settle": "3s",
    "duration": "60s",
    "faults": [{"kind": "host_crash", "at": "5s", "targets": {"host_of": "web-1"}}],
    "expectations": ["downtime_s of shop <= 5s"],
}


def write_estate_experiment(folder, datacenter=None, **keys):
    (folder / "estate.yaml").write_text(json.dumps(ESTATE | (datacenter or {})))
    file = folder / "x.yaml"
    file.write_text(json.dumps(EXPERIMENT | keys))
    return str(file)


def estate_experiment(folder, datacenter=None, **keys):
    return load(write_estate_experiment(folder, datacenter, **keys))


def as_large_estate():
    """Let any datacenter count as a large estate."""
    return patch("fusion.cells.size.LARGE_ESTATE_VMS", 1)


@contextmanager
def as_unsplit_large_estate():
    """Let a large estate run whole, with the same shortcuts as its part."""
    with as_large_estate(), patch("fusion.cells.experiments.part_for", return_value=WHOLE):
        yield
