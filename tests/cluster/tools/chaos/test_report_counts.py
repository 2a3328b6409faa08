"""The groups and counts of a report agree with what the faults did."""

import pytest

from cluster.tools.chaos.report.page import page
from tests.support.experiments.lab_experiments import CLIENT, POOL, db_with, fault, simulate

ARRAY = {"name": "san", "datastores": [{"name": "a", "capacity": "1TiB"}]}
SAN = {"storage": {"arrays": [ARRAY]}}
PAIR = {"storage": {"arrays": [ARRAY | {"standby": True}]}}


@pytest.mark.parametrize(
    ("storage", "kind", "target"),
    [(SAN, "array_hang", "san"), (PAIR, "array_node_crash", "san-a"), (POOL, "host_crash", "h3")],
    ids=["array", "node of an array", "host of a pool"],
)
def test_the_vms_on_storage_that_fails_are_not_unexpected(tmp_path, storage, kind, target):
    evidence = simulate(tmp_path, storage | CLIENT, [fault(kind, 2, target, lasts=10)], 25)
    assert evidence.blast.actual == (target, "db")
    assert evidence.blast.carried == ("db",)


def test_a_vm_without_ha_is_not_counted_as_a_failover(tmp_path):
    evidence = simulate(tmp_path, db_with(ha=False), [fault("host_crash", 2)], 20)
    assert evidence.run.outcomes["failovers"] == 0
    assert "1 VM failure" in page(evidence)
    assert "1 failover" not in page(evidence)
