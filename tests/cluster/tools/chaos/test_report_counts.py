"""The groups and counts of a report agree with what the faults did."""

from cluster.tools.chaos.report.page import page
from tests.support.experiments.lab_experiments import CLIENT, db_with, fault, simulate

SAN = {"storage": {"arrays": [{"name": "san", "datastores": [{"name": "a", "capacity": "1TiB"}]}]}}


def test_the_vms_of_a_hung_array_are_not_unexpected(tmp_path):
    evidence = simulate(tmp_path, SAN | CLIENT, [fault("array_hang", 2, "san", lasts=6)], 15)
    assert evidence.blast.actual == ("san", "db")
    assert evidence.blast.carried == ("db",)


def test_a_vm_without_ha_is_not_counted_as_a_failover(tmp_path):
    evidence = simulate(tmp_path, db_with(ha=False), [fault("host_crash", 2)], 20)
    assert evidence.run.outcomes["failovers"] == 0
    assert "1 VM failure" in page(evidence)
    assert "1 failover" not in page(evidence)
