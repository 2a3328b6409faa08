"""Each cause of downtime in an experiment, with the seconds that the file and the faults give."""

import pytest

from fusion.health.accounts.words import cause_rows
from tests.simulated.outage_accounts.labs import (
    CRASH,
    FULL,
    MANAGED,
    MEMBERS,
    QUEUED,
    SHOP,
    SLOW_HOSTS,
    cluster,
    needing,
)
from tests.support.experiments.lab_experiments import DB, POOL, PROXMOX, db_with, fault, simulate

CUT = {"planes": ["management", "service"]}
LOCAL = {
    **db_with(volumes=[{"size": "1GiB", "datastore": "ssd"}]),
    "storage": {"local": [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]},
}
APART = cluster(rules=[{"name": "apart", "kind": "keep-apart", "vms": "e*"}])
RESTART = {"fencing": 8, "guest-boot": 5}

#: Part of the file, faults, duration, and the seconds of each cause in the order of time.
CASES = {
    "dead host": ({}, [CRASH], 20, RESTART),
    "hang below the lease": (PROXMOX, [fault("host_hang", 2, lasts=15)], 25, {"host-down": 15}),
    "hang above the lease": ({}, [fault("host_hang", 2, lasts=15)], 25, RESTART),
    "power cut": (
        SLOW_HOSTS,
        [fault("power_off", 2, "h*", lasts=15)],
        50,
        {"host-down": 15, "host-boot": 21, "guest-boot": 5},
    ),
    "autostart": (
        SLOW_HOSTS | db_with(ha=False, autostart=True),
        [fault("reboot", 2)],
        35,
        {"host-boot": 21, "guest-boot": 5},
    ),
    "no HA": (db_with(ha=False), [CRASH], 20, {"ha-off": 18}),
    "no room": (FULL, [CRASH], 30, {"fencing": 8, "no-room": 20}),
    "room returns": (
        FULL | SLOW_HOSTS,
        [CRASH | {"lasts": 20}],
        55,
        {"fencing": 8, "no-room": 12, "host-boot": 21, "guest-boot": 5},
    ),
    "rule": (needing(all="e*") | APART, [CRASH], 20, {"fencing": 8, "no-host": 10}),
    "queue": (QUEUED, [CRASH], 40, {"fencing": 8, "queue": 15, "guest-boot": 5}),
    "management": (MANAGED, [CRASH], 50, {"management": 32, "guest-boot": 5}),
    "VRM returns": (
        {},
        [fault("vrm_crash", 1, None, lasts=25), CRASH],
        45,
        {"vrm-down": 27, "guest-boot": 5},
    ),
    "VRM stays down": ({}, [fault("vrm_crash", 1, None), CRASH], 25, {"vrm-down": 23}),
    "slow detector": (
        {"heartbeat": {"misses": 25}} | cluster(storage_fault="wait"),
        [CRASH],
        40,
        {"detection": 26, "guest-boot": 5},
    ),
    "slow accrual detector": (
        {"heartbeat": {"detector": "phi", "phi": 100}} | cluster(storage_fault="wait"),
        [CRASH],
        25,
        {"detection": 10, "guest-boot": 5},
    ),
    "hang beyond the timeout of a standby": (
        db_with(fault_tolerance={"interval": "500ms", "timeout": "20s"}),
        [fault("host_hang", 2, lasts=30)],
        35,
        {"standby-takeover": 20},
    ),
    "hang within the timeout of a standby": (
        db_with(fault_tolerance={"interval": "500ms", "timeout": "20s"}),
        [fault("host_hang", 2, lasts=6)],
        20,
        {"host-down": 6},
    ),
    "isolated": ({}, [fault("partition", 2, lasts=20, **CUT)], 30, {"isolated": 20}),
    "isolation delay": (
        cluster(isolation_response="stop", isolation_delay="20s"),
        [fault("partition", 2, **CUT)],
        45,
        {"isolation-delay": 19, "fencing": 9, "guest-boot": 5},
    ),
    "storage delay": (
        cluster(storage_fault="restart", storage_fault_delay="25s"),
        [fault("partition", 2, planes="storage")],
        40,
        {"storage-delay": 25, "guest-boot": 5},
    ),
    "storage returns in the delay": (
        cluster(storage_fault="restart", storage_fault_delay="25s"),
        [fault("partition", 2, planes="storage", lasts=18)],
        30,
        {"no-storage": 19},
    ),
    "array pair": (
        {"storage": {"standby": True}},
        [fault("array_node_crash", 2, "san-1-a")],
        12,
        {"array-takeover": 3},
    ),
    "pool stall": (POOL, [fault("host_crash", 2, "h2")], 40, {"pool-stall": 25}),
    "cut from a pool": (
        POOL | PROXMOX,
        [fault("partition", 2, peers=["h2", "h3"], lasts=40)],
        50,
        {"no-storage": 40},
    ),
    "crash behind a cut": (
        {},
        [fault("partition", 2, "h*", peers="gateway", lasts=30), fault("host_crash", 8)],
        38,
        {"no-network": 30},
    ),
    "VRM dies late": (
        {},
        [
            fault("partition", 2, peers="gateway", lasts=20),
            fault("host_crash", 20),
            fault("vrm_crash", 20, None, lasts=15),
        ],
        50,
        {"no-network": 18, "vrm-down": 17, "guest-boot": 5},
    ),
    "blocked pool": (POOL, [fault("host_crash", 2, ["h1", "h2"])], 30, {"pool-blocked": 28}),
    "lost volume": (POOL, [fault("disk_loss", 2, "h*")], 20, {"volume-lost": 18}),
    "local disks": (LOCAL, [CRASH], 20, {"host-down": 18}),
    "guest is stopped": (
        db_with(on_guest_fault="stop"),
        [fault("guest_crash", 2, "db")],
        15,
        {"guest-fault": 13},
    ),
    "leader": (needing(primary="e*", takeover="6s"), [CRASH], 20, {"takeover": 6}),
    "leader returns first": (needing(primary="e*", takeover="60s"), [CRASH], 20, RESTART),
    "split": (
        needing(majority="e*"),
        [fault("partition", 2, "h*", peers="h*", planes="service", lasts=10)],
        18,
        {"no-majority": 10},
    ),
    "blocked clients": (
        {"networks": {}},
        [fault("blocked_clients", 2, "db", lasts=10)],
        18,
        {"no-network": 10},
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_the_account_has_each_cause_with_its_seconds(tmp_path, case):
    datacenter, faults, duration, expected = CASES[case]
    run = simulate(
        tmp_path, SHOP | datacenter, faults, duration, expectations=["service_lost_s <= 0s"]
    ).run

    account = run.accounts[0]
    found = {row.phase.cause.value: row.seconds for row in cause_rows(account)}
    assert account.lost_s == pytest.approx(run.services[0].lost_s)
    assert list(found) == list(expected)
    assert found == pytest.approx(expected, abs=2.5)


def test_a_second_failure_during_the_boot_has_its_own_phases(tmp_path):
    datacenter = SHOP | db_with(boot="15s")
    faults = [CRASH, fault("host_crash", 18, {"host_of": "db"})]
    run = simulate(tmp_path, datacenter, faults, 50, expectations=["service_lost_s <= 0s"]).run

    phases = run.accounts[0].phases
    assert [it.cause for it in phases] == ["fencing", "guest-boot"] * 2
    assert [it.fault.targets for it in phases[::2]] == [it.targets for it in run.faults]


def test_pairs_and_guest_clusters_have_their_takeovers(tmp_path):
    datacenter = {
        "vms": [DB | {"fault_tolerance": True}, MEMBERS],
        "guest_clusters": [{"name": "ledger", "vms": "e*", "takeover": "4s"}],
        "clients": [{"guest_cluster": "ledger", "every": "200ms"}],
    }
    run = simulate(tmp_path, datacenter, [CRASH], 20, settle=10, expectations=["rto_s <= 0s"]).run

    causes = {it.name: [phase.cause for phase in it.phases] for it in run.accounts}
    assert causes["db"] == ["standby-takeover"]
    assert causes["ledger"] == ["member-takeover"]


@pytest.mark.parametrize(
    ("mode", "need", "expected"),
    [
        ("failover", {"primary": "e*"}, {"member-takeover": 5}),
        ("failover", {"primary": "e*", "takeover": "7s"}, {"takeover": 7}),
        ("together", {"primary": "e*"}, {}),
    ],
)
def test_a_primary_waits_for_its_guest_cluster(tmp_path, mode, need, expected):
    ledger = {"name": "ledger", "vms": "e*", "takeover": "4s", "mode": mode}
    datacenter = needing(**need) | {"guest_clusters": [ledger]}
    run = simulate(tmp_path, datacenter, [CRASH], 20, expectations=["rto_s <= 0s"]).run

    phases = [phase for it in run.accounts if it.name == "shop" for phase in it.phases]
    assert {it.cause.value: it.lost_s for it in phases} == pytest.approx(expected, abs=0.5)
