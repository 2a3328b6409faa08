"""A group that the other site serves is not down, in status and in alerts."""

from __future__ import annotations

import pytest

from fusion.chaos.faults.kinds import FaultKind
from tests.cluster.telemetry.observe.test_rules import needs_promtool
from tests.simulated.telemetry.test_alerts_and_health import described
from tests.support.experiments.one_fault import datacenter_for
from tests.support.monitoring.scraped_runs import ScrapedRun
from tests.support.worlds.simulations import simulate


def outages(dc):
    return [problem.text for problem in dc.status().health.problems if problem.level == "outage"]


@pytest.mark.parametrize("has_clients", [True, False])
@pytest.mark.parametrize("is_forced", [True, False])
def test_status_has_no_outage_of_vms_that_run_elsewhere(is_forced, has_clients, tmp_path):
    source = datacenter_for(FaultKind.SITE_LOSS)
    if not has_clients:
        del source["clients"], source["services"]
    with simulate(described(source, tmp_path)) as dc:
        dc.run(25)
        if is_forced:
            dc.fault("site_loss", "paris", duration=40)
            dc.run(10)
        dc.sites.groups["shop"].fail_over(force=is_forced)
        dc.run(60)
        assert outages(dc) == []


@needs_promtool
def test_a_recovery_ends_the_alert_of_a_service_although_its_vrm_is_gone(tmp_path):
    with simulate(described(datacenter_for(FaultKind.SITE_LOSS), tmp_path)) as dc:
        dc.run(25)
        run = ScrapedRun(dc)
        run.run(1)
        dc.fault("site_loss", "paris")
        run.run(3)
        dc.sites.groups["shop"].fail_over(force=True)
        run.run(3)

    firing = run.firing(tmp_path)
    assert "FusionServiceDown" in firing[3]
    assert firing[-1] == {"FusionSiteDown", "FusionVrmDown"}
