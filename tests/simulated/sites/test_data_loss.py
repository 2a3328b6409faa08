"""Limits on the data that a change of the site loses."""

import pytest

from tests.support.availability.cold_starts import simulate

SITES = {
    "datacenter": "paris",
    "heartbeat": {"interval": "5s"},
    "hosts": [{"name": "h1", "cores": 8, "memory": "64GiB"}],
    "vms": [{"name": "web", "vcpus": 2, "memory": "4GiB"}],
    "clients": [{"vms": "all", "every": "5s"}],
    "second_site": {"name": "lyon"},
    "site_groups": [{"name": "shop", "vms": "web", "every": "1h"}],
}
LOSS = {"kind": "site_loss", "at": 10, "targets": "paris"}


@pytest.mark.parametrize(("faults", "below"), [([LOSS], "fail"), ([], "pass")])
def test_only_a_forced_failover_is_judged_by_the_interval(tmp_path, faults, below):
    evidence = simulate(
        tmp_path,
        SITES,
        faults,
        150,
        look=5,
        orders=[{"at": 40, "fail_over": "shop"}],
        expectations=["rpo_s <= 59m", "rpo_s <= 1h"],
    )
    assert [finding.judgement for finding in evidence.verdict.findings] == [below, "pass"]
    assert evidence.run.outcomes["rpo_s"] < 120
