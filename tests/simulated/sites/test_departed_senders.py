"""A service that needs requests between VMs, after its senders have moved to the second site."""

import pytest

from tests.support.experiments.lab_experiments import DB, fault, simulate

SITES = {
    "vms": [DB, DB | {"name": "web", "initial_host": "h2"}],
    "networks": {},
    "services": [{"name": "queries", "needs": [{"any": "db", "over": "sql"}]}],
    "traffic": [{"name": "sql", "from": "web", "to": "db", "every": "1s", "time_limit": "1s"}],
    "second_site": {"name": "far"},
    "site_groups": [{"name": "front", "vms": "web", "every": "30s"}],
}


@pytest.mark.parametrize("meter", ["gateway", "experiment"])
def test_its_outage_ends_with_the_failover_of_the_senders(meter, tmp_path, monkeypatch):
    if meter == "experiment":  # which measures services whose checksums the gateway lacks
        checksums = "cluster.tools.chaos.observation.services.checksums"
        monkeypatch.setattr(checksums, lambda _: {"queries": -1})
    cut = fault("partition", 40, "h2", peers="h1", planes=["service"], lasts=100)
    orders = [{"at": 50, "fail_over": "front"}]
    (service,) = simulate(tmp_path, SITES, [cut], 150, orders=orders).run.services
    assert 10 <= service.lost_s < 60
