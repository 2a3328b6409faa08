"""A pass names the best cases of a cold start that could reverse it, and no others."""

import pytest

from tests.released.interfaces import fusion
from tests.support.availability.cold_starts import CUT, H1_DIES, estate, vm, write_experiment
from tests.support.plugins.seeded_tests import rest_at_night


def with_array(*vms, standby=False, **keys):
    array = {"name": "nas", "datastores": [{"name": "ds", "capacity": "1TiB"}]} | keys
    return estate("vsphere", *vms, storage={"standby": standby, "arrays": [array]})


def many(count, **keys):
    return with_array(vm("app"), vm("w-{}", count=count, **keys), iops=100_000, boot="0s")


NODE_DIES = {"kind": "array_node_crash", "at": 10, "targets": "nas-a"}
COLD_ARRAY = with_array(vm("app"))
ARRAY_BOOT, TAKEOVER = "storage.arrays.boot 5m", "storage.arrays.takeover 15s"
STORM = "without reading from"
PATIENT = "may give up"

#: The datacenter, its fault, the limit of downtime, a remark, and whether it is made.
REMARKS = {
    "typical boot": (COLD_ARRAY, CUT, "10m", ARRAY_BOOT, True),
    "typical boot, ample limit": (COLD_ARRAY, CUT, "1h", ARRAY_BOOT, False),
    "written boot": (with_array(vm("app"), boot="5m"), CUT, "10m", ARRAY_BOOT, False),
    "array stays up": (COLD_ARRAY, H1_DIES, "10m", ARRAY_BOOT, False),
    "takeover": (with_array(vm("app"), standby=True), NODE_DIES, "30s", TAKEOVER, True),
    "takeover, ample limit": (
        with_array(vm("app"), standby=True),
        NODE_DIES,
        "10m",
        TAKEOVER,
        False,
    ),
    "many boots": (many(11), CUT, "5m", STORM, True),
    "few boots": (many(3), CUT, "5m", STORM, False),
    "late array": (with_array(vm("app"), boot="3m"), CUT, "10m", PATIENT, True),
    "array in time": (with_array(vm("app"), boot="1m"), CUT, "10m", PATIENT, False),
}


@pytest.mark.parametrize("name", rest_at_night(REMARKS))
def test_remarks(tmp_path, name):
    datacenter, fault, limit, words, made = REMARKS[name]
    expectations = [f"service_lost_s <= {limit}"]
    file = write_experiment(tmp_path, datacenter, [fault], 450, expectations=expectations)
    code, output = fusion("chaos", "run", file, "--json")
    assert (code, words in output) == (0, made)
