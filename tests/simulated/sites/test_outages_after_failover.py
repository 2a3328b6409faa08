"""A group that the other site serves is not down, in status and in alerts."""

from __future__ import annotations

import pytest

from fusion.chaos.faults.kinds import FaultKind
from fusion.errors import FusionError
from tests.cluster.telemetry.observe.test_rules import needs_promtool
from tests.simulated.telemetry.test_alerts_and_health import described
from tests.support.experiments.one_fault import datacenter_for
from tests.support.monitoring.scraped_runs import ScrapedRun
from tests.support.worlds.simulations import simulate, violations

STAY_S = 150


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


def stay_at_the_second_site(dc, *, is_forced):
    """Move the group there, leave it for a while, and bring it back."""
    if is_forced:
        dc.fault("site_loss", "paris", duration=40)
        dc.run(10)
    dc.sites.groups["shop"].fail_over(force=is_forced)
    dc.run(STAY_S)
    if is_forced:
        dc.sites.groups["shop"].discard()
    dc.sites.groups["shop"].fail_back()
    dc.run(25)


def lost_s_by_name(dc):
    return {account.name: account.lost_s for account in dc.outages()}


@pytest.mark.parametrize("has_clients", [True, False])
@pytest.mark.parametrize("is_forced", [True, False])
def test_stays_at_the_other_site_are_no_downtime_after_failback(is_forced, has_clients, tmp_path):
    source = datacenter_for(FaultKind.SITE_LOSS)
    if not has_clients:
        del source["clients"], source["services"]
    with simulate(described(source, tmp_path)) as dc:
        dc.run(25)
        stay_at_the_second_site(dc, is_forced=is_forced)
        stay_at_the_second_site(dc, is_forced=False)
        moved = [it for it in dc.outages() if it.name in dc.sites.groups["shop"].vms]

    assert moved or not has_clients
    for account in moved:
        assert account.lost_s < STAY_S
        assert not account.is_open
        causes = {phase.cause for phase in account.phases}
        assert causes <= {"site-down", "order", "site-recovery", "guest-boot"}


def test_a_failback_adds_its_own_gap_to_the_downtime(tmp_path):
    with simulate(described(datacenter_for(FaultKind.SITE_LOSS), tmp_path)) as dc:
        dc.run(25)
        vm = dc.sites.groups["shop"].vms[0]
        dc.sites.groups["shop"].fail_over()
        dc.run(STAY_S)
        before_s, began_s = lost_s_by_name(dc)[vm], dc.now
        dc.sites.groups["shop"].fail_back()
        took_s = dc.now - began_s
        dc.run(25)
        assert 0 < lost_s_by_name(dc)[vm] - before_s <= took_s + 1


def test_a_vm_that_cannot_start_at_the_other_site_waits_for_its_recovery(tmp_path):
    source = {
        "datacenter": "paris",
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}],
        "vms": [
            {"name": "dns", "vcpus": 1, "memory": "2GiB"},
            {"name": "app", "vcpus": 1, "memory": "2GiB", "boot_needs": ["dns"]},
        ],
        "clients": [{"vms": ["app"], "every": "1s"}],
        "second_site": {"name": "lyon"},
        "site_groups": [{"name": "shop", "vms": ["app"], "every": "1m"}],
    }
    with simulate(described(source, tmp_path)) as dc:
        dc.run(25)
        with pytest.raises(FusionError, match="unmet boot_needs"):
            dc.sites.groups["shop"].fail_over()
        (outage,) = outages(dc)
        assert violations(dc, settled=True) == []  # although the start still waits

    assert "recovery at site lyon" in outage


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
