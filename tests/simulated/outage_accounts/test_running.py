"""Accounts of a running datacenter: predicted returns, and what outlives skips and resumes."""

import pytest

from cluster import Datacenter
from tests.simulated.outage_accounts.labs import FULL, MANAGED, QUEUED, SHOP, SLOW_HOSTS, cluster
from tests.support.experiments.lab_experiments import DB, HOSTS, POOL, PROXMOX, VSPHERE, db_with
from tests.support.plugins.seeded_tests import rest_at_night

CRASH = "host_crash", "h1", {}
SLOW_STANDBY = db_with(fault_tolerance={"interval": "500ms", "timeout": "20s"})

#: Part of the file, a fault, and the seconds after it from which the VRM can know its kind.
FAILOVERS = {
    "built-in": ({}, CRASH, 2),
    "vsphere": (VSPHERE, CRASH, 2),
    "proxmox": (PROXMOX, CRASH, 2),
    "fusioncompute": ({"platform": "fusioncompute"}, CRASH, 2),
    "management": (MANAGED, CRASH, 6),
    "queue": (QUEUED, CRASH, 4),
    "pool": (POOL, CRASH, 6),
    "reboot of all": (SLOW_HOSTS, ("reboot", "h*", {}), 6),
    "hung guest": (db_with(on_guest_fault="failover"), ("guest_hang", "db", {}), 2),
    "standby slower than the lease": (SLOW_STANDBY, ("host_hang", "h1", {}), 4),
    "standby faster than the lease": (PROXMOX | SLOW_STANDBY, CRASH, 2),
    "slow accrual detector": (
        {
            "heartbeat": {"detector": "phi", "phi": 100, "interval": "3s"},
            "storage": {"renewal": "3s", "lease": "9s"},
        },
        CRASH,
        11,
    ),
    "storage": (
        VSPHERE | cluster(storage_fault="restart", storage_fault_delay="50s"),
        ("partition", "h1", {"planes": ["storage"]}),
        10,
    ),
    "isolation": (
        VSPHERE | cluster(isolation_response="stop"),
        ("partition", "h1", {"planes": ["management", "service"]}),
        20,
    ),
}


def causes(account):
    return [phase.cause for phase in account.phases]


@pytest.mark.parametrize("case", FAILOVERS)
def test_status_predicts_the_return_within_five_seconds(case):
    datacenter, (kind, target, options), known_after_s = FAILOVERS[case]
    with Datacenter.simulate(SHOP | datacenter, seed=1) as dc:
        if "fault_tolerance" in datacenter.get("vms", [{}])[0]:
            dc.run(5)  # until its standby is ready
        dc.fault(kind, target, **options)
        dc.run(known_after_s)
        predicted_s = []
        while down := [it for it in dc.status().accounts if it.name == "shop"]:
            predicted_s.append(down[0].returns_s)
            dc.run(1)
        returned_s = dc.services["shop"].since_s

    assert predicted_s
    assert predicted_s == pytest.approx([returned_s] * len(predicted_s), abs=5)


@pytest.mark.parametrize("isolated_s", [0, 30])
def test_a_takeover_is_not_blamed_on_the_fencing_beside_it(isolated_s):
    with Datacenter.simulate(SHOP | VSPHERE | SLOW_STANDBY, seed=1) as dc:
        dc.run(5)
        if isolated_s:
            dc.fault("partition", "h1", planes=["management"])
            dc.run(isolated_s)
        dc.fault("host_crash", "h1")
        dc.run(15)
        awaited = dc.services["shop"].account().awaited
        dc.run(15)

        assert [wait.cause for wait in awaited] == ["standby-takeover"]
        assert causes(dc.services["shop"].account()) == ["standby-takeover"]


def test_no_takeover_is_awaited_from_a_standby_that_has_failed_too():
    with Datacenter.simulate(SHOP | VSPHERE | SLOW_STANDBY, seed=1) as dc:
        dc.run(5)
        dc.fault("host_crash", "h1", dc.vms["db"].ft_pair.standby)
        dc.run(8)
        awaited = dc.services["shop"].account().awaited
        dc.run(80)

        assert [wait.cause for wait in awaited] == ["fencing"]
        assert set(causes(dc.services["shop"].account())) == {"fencing", "guest-boot"}


@pytest.mark.parametrize("vrm_crashes", [False, True])
@pytest.mark.parametrize("seed", rest_at_night([2, 1, 3]))
def test_a_stall_that_outlasts_the_lease_is_never_called_fencing(seed, vrm_crashes):
    with Datacenter.simulate(SHOP | POOL, seed=seed) as dc:
        dc.fault("host_crash", "h1")
        if vrm_crashes:
            dc.fault("vrm_crash", duration=5)
        dc.run(10)
        present = set()
        for _ in range(30):
            present.add(dc.services["shop"].account().awaited[0].cause)
            dc.run(0.5)
        dc.run(15)

        assert present == {"pool-stall"}
        assert causes(dc.services["shop"].account()) == ["pool-stall", "guest-boot"]


def test_a_rebuild_that_unblocks_a_pool_is_a_timer():
    pool = POOL["storage"]["pools"][0] | {"rebuild_after": "40s"}
    datacenter = {"hosts": [HOSTS | {"count": 5}], "storage": {"pools": [pool]}}
    with Datacenter.simulate(SHOP | datacenter, seed=1) as dc:
        dc.fault("host_crash", "h4", "h5")
        dc.run(15)
        account = dc.services["shop"].account()
        dc.wait_until(lambda: dc.services["shop"].state == "up", timeout="10m")

        assert [wait.cause for wait in account.awaited] == ["pool-blocked"]
        assert account.returns_s == pytest.approx(dc.services["shop"].since_s, abs=5)


def test_a_wait_without_a_timer_outlives_a_skip_and_a_restart_of_the_vrm():
    with Datacenter.simulate(SHOP | FULL, seed=1) as dc:
        dc.fault("host_crash", "h1")
        assert dc.run("1d", skip_quiet=True).skipped_s > 80_000
        dc.fault("vrm_crash", duration=5)
        dc.run(40)
        account = dc.services["shop"].account()

    assert causes(account)[:2] == ["fencing", "no-room"]
    assert account.phases[1].lost_s == pytest.approx(86_400, abs=60)
    assert [wait.cause for wait in account.awaited] == ["no-room"]
    assert account.returns_s is None
    assert account.unexplained_s == 0


@pytest.mark.parametrize("kind", ["vrm_crash", "vrm_hang"])
def test_the_first_answer_of_a_returned_vrm_has_its_absence(kind):
    with Datacenter.simulate(SHOP, seed=1) as dc:
        dc.fault("host_crash", "h1")
        dc.run(5)
        absence = dc.fault(kind)
        dc.run(40)
        absence.heal()
        first = dc.services["shop"].account()
        dc.run(20)
        final = dc.services["shop"].account()

    assert causes(first) == ["fencing", "vrm-down"]
    assert first.phases[0].lost_s == pytest.approx(final.phases[0].lost_s, abs=0.1)
    assert first.phases[1].lost_s == pytest.approx(40, abs=2)
    assert causes(final)[:2] == causes(first)


def test_a_saved_state_keeps_the_accounts(tmp_path):
    with Datacenter.simulate(SHOP, seed=1) as dc:
        dc.fault("host_crash", "h1")
        dc.run(20)
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        assert [causes(it)[:2] for it in dc.outages()] == [["fencing", "guest-boot"]] * 2
        shop = dc.services["shop"]
        assert shop.account().lost_s == pytest.approx(shop.lost_s, abs=0.1)
        assert not dc.status().accounts


@pytest.mark.parametrize("order", ["stop", "delete"])
def test_a_lost_vm_that_an_operator_gives_up_is_no_longer_down(order):
    with Datacenter.simulate(SHOP | FULL | {"services": []}, seed=1) as dc:
        dc.fault("host_crash", "h1")
        dc.run(15)
        assert dc.status().health.level == "outage"
        dc.vms["db"].stop()
        if order == "delete":
            dc.vms["db"].delete()
        dc.run(3)

        assert dc.status().health.level == "degraded"


def test_the_time_in_which_a_vm_hibernates_is_due_to_its_order():
    with Datacenter.simulate(
        SHOP | db_with(memory="16GiB", memory_profile="database"), seed=1
    ) as dc:
        began_s = dc.now
        dc.vms["db"].hibernate()
        assert dc.now - began_s > 5
        dc.run(5)
        assert causes(dc.services["shop"].account()) == ["order"]


def test_a_healed_fault_of_the_network_stays_the_cause():
    with Datacenter.simulate(SHOP, seed=1) as dc:
        dc.fault("partition", "h1", planes=["service"], duration=10)
        dc.run(20)

        assert causes(dc.services["shop"].account()) == ["no-network"]


def test_a_port_that_an_operator_has_closed_is_the_cause():
    with Datacenter.simulate(SHOP | {"networks": {}}, seed=1) as dc:
        dc.net.ports["db"].close()
        dc.run(8)

        assert causes(dc.services["shop"].account()) == ["no-network"]


def test_a_hundred_lost_vms_are_a_few_problems():
    vms = [DB | {"name": "vm-{}", "count": 100, "memory": "256MiB"}]
    with Datacenter.simulate(SHOP | {"vms": vms, "services": []}, seed=1) as dc:
        dc.fault("host_crash", "h1")
        dc.run(9)
        status = dc.status()
        dc.wait_until(lambda: not dc.status().accounts, timeout="5m", every=10)
        returned_s = max(account.phases[-1].to_s for account in dc.outages())

    assert len(status.accounts) == 100
    assert len(status.health.problems) <= 4
    assert max(it.returns_s for it in status.accounts) == pytest.approx(returned_s, abs=5)
