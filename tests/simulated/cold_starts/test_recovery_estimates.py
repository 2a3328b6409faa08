"""The recovery estimate of a guest that has not booted yet includes its wait for other VMs."""

from unittest import mock

import pytest

from cluster import Datacenter
from cluster.api.operations import outage_explanations
from fusion.health.accounts.accounting import open_accounts
from fusion.health.accounts.words import recovery_estimate
from tests.support.availability.cold_starts import NEEDS_DB, ONBOOT, estate, vm
from tests.support.plugins.seeded_tests import rest_at_night

DB = vm("db", 40)
APP = vm("app", 10, **NEEDS_DB)

#: VMs, of which those on h1 are lost, and the words of the wait after the boot of app.
RETURNING = {
    "one need": ([DB, APP], "app waiting for db (vms.boot_needs), 30s"),
    "chain": (
        [DB, vm("api", 20, **NEEDS_DB), vm("app", 10, boot_needs="api")],
        "app waiting for api (vms.boot_needs), 30s",
    ),
    "in time": (
        [DB, APP | {"boot_needs_timeout": "35s"}],
        "app waiting for db (vms.boot_needs), 30s",
    ),
    "first of a pattern": (
        [vm("db-1", 30), vm("db-2", 60), vm("app", 10, boot_needs="db-*")],
        "app waiting for db-* (vms.boot_needs), 20s",
    ),
    "faster need": ([vm("db", 5), APP], ""),
    "working need": ([vm("db", 40, "h2"), APP], ""),
}
ENDLESS = {
    "too late": (
        [DB, APP | {"boot_needs_timeout": "25s"}],
        "app waiting for db (it will give up after 25s)",
    ),
    "need without HA": ([DB | {"ha": False}, APP], "app waiting for db (vms.boot_needs)"),
    "cycle": (
        [DB | {"boot_needs": "app"}, APP],
        "app waiting for db (app and db wait for each other)",
    ),
}


def lose_h1(dc):
    """Return the recovery estimate of shop while h1 is being fenced."""
    dc.fault("host_crash", "h1")
    dc.run(5)
    with mock.patch.object(outage_explanations, "open_accounts", wraps=open_accounts) as explained:
        dc.status()
    facts = explained.call_args.args[0]
    return "\n".join(recovery_estimate(open_accounts(facts)[0], facts.now_s).lines())


def assert_predicts_return(dc):
    predicted_s = []
    while down := [it for it in dc.status().accounts if it.name == "shop"]:
        predicted_s.append(down[0].returns_s)
        dc.run(1)
    assert predicted_s
    assert predicted_s == pytest.approx([dc.services["shop"].since_s] * len(predicted_s), abs=5)


@pytest.mark.parametrize("case", rest_at_night(RETURNING))
def test_the_expected_return_includes_the_needs(case):
    vms, words = RETURNING[case]
    with Datacenter.simulate(estate("vsphere", *vms), seed=1) as dc:
        shown = lose_h1(dc)

        assert words in shown if words else "waiting for" not in shown
        assert_predicts_return(dc)


@pytest.mark.parametrize("case", rest_at_night(ENDLESS))
def test_no_return_is_promised_if_the_needs_will_not_be_met(case):
    vms, words = ENDLESS[case]
    with Datacenter.simulate(estate("vsphere", *vms), seed=1) as dc:
        shown = lose_h1(dc)

        assert "now: fencing of h1" in shown
        assert f"{words}\nwon't recover automatically" in shown
        for _ in range(20):
            assert dc.services["shop"].account().returns_s is None
            dc.run(5)
        assert dc.services["shop"].state == "down"


def test_the_reset_of_a_needed_vm_counts_although_no_client_asks_it():
    with Datacenter.simulate(estate("vsphere", vm("db", 70, "h2"), APP), seed=1) as dc:
        dc.vms["db"].reboot("force", wait=False)
        dc.fault("host_crash", "h1")
        dc.run(5)

        assert_predicts_return(dc)


@pytest.mark.parametrize("ends_in_time", [False, True])
def test_no_autostart_is_promised_on_a_host_in_maintenance(ends_in_time):
    file = estate("vsphere", vm("app", **ONBOOT), array_boot=150, vrm={"needed_for_ha": False})
    with Datacenter.simulate(file, seed=1) as dc:
        dc.fault("site_loss", "lab", duration=5)
        dc.run(80)
        assert dc.services["shop"].account().returns_s is not None
        dc.hosts["h1"].enter_maintenance()
        dc.run(5)

        assert dc.services["shop"].account().returns_s is None
        if ends_in_time:
            dc.hosts["h1"].exit_maintenance()
            dc.run(5)
            assert_predicts_return(dc)
        else:
            dc.run(120)
            assert dc.services["shop"].state == "down"
