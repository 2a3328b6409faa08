"""Each timer of a datacenter file lengthens the horizon, or has a reason why it need not."""

import pytest

from cluster.tools.chaos.file import load
from fusion.chaos.experiment.horizon import horizon_s
from tests.support.experiments.lab_experiments import DB, POOL, db_with, fault, write_experiment
from tests.support.worlds.schema_durations import COUNTED_WAITS, is_within, schema_durations

LONG_S = 59
OF_STATES = "vms_running_share >= 100%"


def cluster(**keys):
    return {"clusters": [{"name": "c"} | keys]}


def pool(**keys):
    return {"storage": {"pools": [POOL["storage"]["pools"][0] | keys]}}


def traffic(**keys):
    return {"vms": [DB, DB | {"name": "web"}], "traffic": [{"from": "web", "to": "db"} | keys]}


def probe(**keys):
    return db_with(program={"run": ["sleep", "9"]}) | {
        "probes": [{"name": "p", "run": ["true"]} | keys]
    }


AUTOSTART = db_with(ha=False, autostart=True)
MEMORY_CLIENT = {"clients": [{"vms": "db", "durability": "ram"}]}

#: A datacenter in which the timer is long.
FOR_ALL = {
    "heartbeat.interval": {"heartbeat": {"interval": 10}},
    "heartbeat.misses": {"heartbeat": {"misses": LONG_S}},
    "heartbeat.phi": {"heartbeat": {"detector": "phi", "phi": 12, "interval": 10}},
    "storage.lease": {"storage": {"lease": LONG_S}},
    "storage.renewal": {"storage": {"lease": 48, "renewal": 16}},
    "storage.pools.stall": pool(stall=LONG_S),
    "clusters.isolation_delay": cluster(isolation_response="stop", isolation_delay=LONG_S),
    "clusters.storage_fault_delay": cluster(storage_fault="restart", storage_fault_delay=LONG_S),
    "clusters.quorum.watchdog": cluster(quorum={"watchdog": LONG_S}) | {"storage": {"lease": 99}},
    "vms.disk_timeout": POOL | MEMORY_CLIENT | db_with(disk_timeout=LONG_S),
    "vms.fault_tolerance.timeout": db_with(fault_tolerance={"timeout": LONG_S}),
}

#: The same for timers that count only for some conditions, with one of these.
FOR_SOME = {
    "clients.every": ({"clients": [{"vms": "db", "every": LONG_S}]}, "errors == 0"),
    "clients.time_limit": ({"clients": [{"vms": "db", "time_limit": LONG_S}]}, "errors == 0"),
    "traffic.every": (traffic(every=LONG_S), "traffic_errors == 0"),
    "traffic.time_limit": (traffic(time_limit=LONG_S), "traffic_errors == 0"),
    "probes.every": (probe(every=LONG_S), "errors == 0"),
    "probes.timeout": (probe(timeout=LONG_S), "errors == 0"),
    "clusters.drs.interval": (cluster(drs={"automation": "automatic"}), "moves == 0"),
    "storage.pools.rebuild_after": (pool(rebuild_after=LONG_S), "alarms of datastore.* == 0"),
    "clusters.restart_timeout": (cluster(restart_timeout=LONG_S), "given_up == 0"),
    "clusters.autostart_timeout": (cluster(autostart_timeout=LONG_S) | AUTOSTART, "given_up == 0"),
    "clusters.autostart_gap": (
        cluster(autostart_timeout=0, autostart_gap=LONG_S)
        | {"vms": [DB | {"name": name, "ha": False, "autostart": True} for name in ("web", "db")]},
        "given_up == 0",
    ),
    "vms.autostart_delay": (
        cluster(autostart_timeout=0) | db_with(ha=False, autostart=True, autostart_delay=LONG_S),
        "given_up == 0",
    ),
    "vms.boot_needs_timeout": (
        {"vms": [DB, DB | {"name": "web", "boot_needs": "db", "boot_needs_timeout": LONG_S}]},
        "alarms of vm.guest-fault == 0",
    ),
    "site_groups.every": (
        {"second_site": {"name": "b"}, "site_groups": [{"name": "g", "vms": "db", "every": 60}]},
        "alarms of *copy-late == 0",
    ),
}

EXCUSED = {
    "it only lengthens an outage, which shows from its beginning": (
        *("hosts.boot", "vms.boot", "vms.program", "vrm.takeover", "guest_clusters.takeover"),
        *("services.needs.takeover", "services.wants.takeover", "storage.arrays.boot"),
        "storage.arrays.takeover",
    ),
    "it is part of an order, and the horizon begins at the order's end": (
        *("clusters.migration", "vms.shutdown"),
    ),
    "it sets a speed, and no wait": (
        *("tick", "hosts.scheduler", "vms.fault_tolerance.interval"),
        *("storage.arrays.service_time", "storage.pools.service_time"),
    ),
    "no fault starts it": (
        *("vms.created_at", "vms.deleted_at", "vms.workload", "vms.hibernation.idle"),
        "storage.local.replication",
    ),
    "it plans faults or studies": ("faults", "failure_rates", "study"),
    "it is a timer of the second site, whose horizon counts too": ("second_site",),
}


def horizon_of(folder, datacenter, **conditions):
    faults = [fault("host_crash", 1)]
    loaded = load(write_experiment(folder, datacenter, faults, 200, **conditions))
    return horizon_s(loaded.experiment, loaded.datacenter)


def test_each_timer_is_in_the_horizon_or_excused():
    excused = [place for places in EXCUSED.values() for place in places]
    timers = schema_durations() | COUNTED_WAITS
    counted = {path for path in timers if not any(is_within(path, place) for place in excused)}
    assert counted == FOR_ALL.keys() | FOR_SOME.keys()


@pytest.mark.parametrize("timer", FOR_ALL)
def test_a_long_timer_lengthens_the_horizon(tmp_path, timer):
    assert horizon_of(tmp_path, FOR_ALL[timer], hypotheses=[OF_STATES]) > LONG_S


def test_a_disk_timeout_that_only_lengthens_an_outage_does_not_count(tmp_path):
    datacenter = POOL | db_with(disk_timeout="30d")
    assert horizon_of(tmp_path, datacenter, hypotheses=[OF_STATES]) < LONG_S


@pytest.mark.parametrize("timer", FOR_SOME)
def test_some_timers_count_only_for_conditions_about_them(tmp_path, timer):
    datacenter, condition = FOR_SOME[timer]
    assert horizon_of(tmp_path, datacenter, expectations=[condition]) > LONG_S
    assert horizon_of(tmp_path, datacenter, hypotheses=[OF_STATES]) < LONG_S
