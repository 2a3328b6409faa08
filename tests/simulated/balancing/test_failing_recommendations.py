"""Recommendations that keep failing are an alarm until their cause ends."""

from __future__ import annotations

import pytest

from cluster import Datacenter

FILE = {
    "clusters": [{"name": "c", "drs": {"interval": "30s"}}],
    "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "16GiB"}],
    "vms": [{"name": "v{}", "count": 2, "vcpus": 1, "memory": "1GiB", "initial_host": "h1"}],
}


def failing(dc: Datacenter) -> list[str]:
    return [it["message"] for it in dc.alarms.to_dicts() if it["name"] == "drs.failing"]


@pytest.mark.parametrize("skip_quiet", [False, True])
@pytest.mark.parametrize("end", ["the network is back", "the rule is gone"])
def test_the_alarm_names_the_network_and_ends_with_its_cause(end, skip_quiet):
    with Datacenter.simulate(FILE) as dc:
        cut = dc.fault("partition", "h1", peers="h2", planes=["migration"])
        rule = dc.drs.rules.add("spread", keep_apart=["v1", "v2"])
        dc.wait_until(lambda: dc.events.matching("drs.failed"), timeout="60s")
        assert not failing(dc)
        dc.run("45s", skip_quiet=skip_quiet)
        (message,) = failing(dc)
        assert "migration network" in message
        assert dc.status().health.level == "degraded"
        dc.fault("vrm_crash", duration="2s")
        dc.run("10s")
        assert failing(dc)
        cut.heal() if end == "the network is back" else rule.remove()
        dc.run("2m", skip_quiet=skip_quiet)
        assert dc.status().health.level == "ok"
