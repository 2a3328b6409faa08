"""Conditions on CPU and latency: their figures, their causes, and the load of survivors."""

import json

import pytest

from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.report.document import to_json
from fusion.chaos.experiment.observations import observed_behind
from fusion.chaos.experiment.shortage_causes import shortages_behind
from tests.support.experiments.lab_experiments import (
    CLIENT,
    DB,
    HOSTS,
    POOL,
    db_with,
    fault,
    simulate,
)
from tests.support.plugins.seeded_tests import at_night


def steady(percent):
    return {"workload": {"kind": "constant", "percent": percent}}


def causes(evidence):
    behind = (shortages_behind(each, evidence.run) for each in evidence.verdict.findings)
    return [[(it.worst.resource, it.worst.name) for it in own] for own in behind]


def judgements(evidence):
    return [finding.judgement for finding in evidence.verdict.findings]


def always(that, **keys):
    return {"that": that, "when": "continuous", **keys}


def with_backup(iops):
    stores = [{"name": "ds", "capacity": "2TiB"}]
    array = {"name": "san", "iops": 4000, "service_time": "3ms", "datastores": stores}
    backup = DB | {"name": "backup", "start": False, "disk": {"iops": iops}}
    return CLIENT | {"storage": {"arrays": [array]}, "vms": [DB | {"disk": {"iops": 300}}, backup]}


BACKUP = [{"at": 2, "start": "backup"}]
BUSY = {
    "vms": [
        DB | {"vcpus": 4} | steady(80),
        DB | {"name": "app", "vcpus": 4} | steady(50),
        DB | {"name": "far", "initial_host": "h2"},
    ]
}
THROTTLE = fault("slow_host", 2, percent=75)


def test_an_overloaded_array_fails_a_latency_and_is_named(tmp_path):
    limit = "latency_p95_s of db <= 20ms"
    keys = {"hypotheses": [always(limit, tolerance=15)], "expectations": [limit]}
    evidence = simulate(tmp_path, with_backup(6000), [], 45, orders=BACKUP, **keys)
    assert judgements(evidence) == ["fail", "fail"]
    assert causes(evidence) == [[("array", "san")]] * 2
    words = "6,301 IOPS of its 4,000 IOPS (158 %); busiest: backup 6,000 IOPS"
    assert words in answer_of(evidence).text()
    assert (
        json.loads(json.dumps(to_json(evidence)))["run"]["shortages"][0]["worst"]["name"] == "san"
    )


def on_local_disks(name, host, iops):
    volumes = [{"size": "10GiB", "datastore": f"ssd.{host}"}]
    return DB | {"name": name, "initial_host": host, "volumes": volumes, "disk": {"iops": iops}}


def with_local_disks(*vms):
    local = [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]
    return CLIENT | {"storage": {"local": local}, "vms": vms}


@pytest.mark.parametrize("hosts_per_actor", [1, 3])
def test_a_load_on_local_disks_delays_only_its_own_host(tmp_path, hosts_per_actor):
    datacenter = with_local_disks(
        on_local_disks("db", "h1", 300),
        on_local_disks("near", "h2", 300),
        on_local_disks("backup", "h2", 30_000) | {"start": False},
    )
    datacenter["clients"] = [{"vms": vm, "every": "500ms"} for vm in ("db", "near")]
    datacenter["hosts_per_actor"] = hosts_per_actor
    limits = [f"latency_p95_s of {vm} <= 20ms" for vm in ("db", "near")]
    evidence = simulate(tmp_path, datacenter, [], 30, orders=BACKUP, expectations=limits)
    assert judgements(evidence) == ["pass", "fail"]
    assert causes(evidence) == [[], [("host-disks", "h2")]]
    assert "local storage on host h2 was overloaded" in answer_of(evidence).text()


def test_each_host_divides_its_own_disks_also_after_another_has_died(tmp_path):
    datacenter = with_local_disks(
        on_local_disks("db", "h1", 19_000),
        on_local_disks("one", "h2", 15_000),
        on_local_disks("two", "h2", 15_000),
        on_local_disks("lost", "h3", 30_000),
    )
    datacenter["hosts_per_actor"] = 3
    crash = fault("host_crash", 5, "h3")
    evidence = simulate(tmp_path, datacenter, [crash], 25, expectations=["latency_p95_s <= 1s"])
    unmet = {it.worst.name: it.worst.unmet for it in evidence.run.shortages}
    assert judgements(evidence) == ["pass"]
    assert unmet["h1"] == {"db": 0}
    assert unmet["h2"] == pytest.approx({"one": 5000, "two": 5000}, rel=0.01)


def test_an_overloaded_pool_is_called_a_pool(tmp_path):
    datacenter = with_backup(200_000) | POOL
    evidence = simulate(
        tmp_path, datacenter, [], 30, orders=BACKUP, expectations=["latency_p95_s <= 20ms"]
    )
    assert causes(evidence) == [[("pool", "tank")]]
    assert "pool tank was overloaded" in answer_of(evidence).text()


def test_a_busy_array_is_not_blamed_for_a_slow_link(tmp_path):
    slow = fault("slow_link", 2, peers="gateway", latency="200ms")
    limit = ["latency_p95_s <= 100ms"]
    evidence = simulate(tmp_path, with_backup(2700), [slow], 20, orders=BACKUP, expectations=limit)
    assert evidence.run.shortages
    assert (judgements(evidence), causes(evidence)) == (["fail"], [[]])


@pytest.mark.parametrize(("duration", "expected"), [(300, "fail"), (500, "pass")])
def test_the_latency_of_a_run_counts_skipped_and_unsent_requests(tmp_path, duration, expected):
    slow = fault("slow_link", 2, peers="gateway", latency="800ms", lasts=20)
    evidence = simulate(tmp_path, CLIENT, [slow], duration, expectations=["latency_p95_s <= 800ms"])
    assert evidence.run.left_out.skipped_s > duration / 2
    assert judgements(evidence) == [expected]


@pytest.mark.parametrize(
    ("struck", "condition"),
    [
        (fault("host_crash", 2), "latency_p95_s <= 1s"),
        (fault("gateway_crash", 2, None, lasts=15), "latency_p95_s <= 1s"),
        (fault("vrm_crash", 2, None, lasts=15), "ready_share of db <= 5%"),
    ],
)
def test_missing_measurements_are_no_success(tmp_path, struck, condition):
    evidence = simulate(tmp_path, CLIENT, [struck], 30, expectations=[condition])
    assert judgements(evidence) == ["inconclusive"]


def test_cpu_ready_is_that_of_the_vms_asked_for(tmp_path):
    limits = [f"ready_share {of} <= 5%" for of in ("", "of db", "of far")]
    evidence = simulate(tmp_path, BUSY, [THROTTLE], 600, expectations=limits)
    assert judgements(evidence) == ["fail", "fail", "pass"]
    assert causes(evidence) == [[("host-cpu", "h1")], [("host-cpu", "h1")], []]
    busy, overloaded = evidence.run.shortages
    assert busy.to_s == overloaded.from_s == pytest.approx(3, abs=1.1)
    worst = overloaded.worst
    assert worst.served == pytest.approx(worst.capacity / 4)
    assert list(worst.largest) == ["db", "app"]
    waited = 1 - worst.served / 2 / worst.largest["db"]
    assert evidence.run.outcomes["ready_share@db"] == pytest.approx(waited, rel=0.01)
    assert "during the slow_host" in answer_of(evidence).text()


@pytest.mark.parametrize("has_moved", [False, True])
def test_cpu_ready_of_all_vms_does_not_depend_on_the_conditions(tmp_path, has_moved):
    limited = db_with(cpu={"limit": "500MHz"}, workload={"kind": "constant", "percent": 80})
    sites = {"second_site": {"name": "lyon"}, "site_groups": [{"name": "all", "vms": "db"}]}
    datacenter = limited | sites if has_moved else BUSY
    faults = [] if has_moved else [THROTTLE, fault("vrm_crash", 10, None, lasts=15)]
    orders = [{"at": 10, "fail_over": "all"}] if has_moved else []
    limits = ["ready_share <= 5%", "ready_share of * <= 5%"]
    asked, unasked = (
        simulate(tmp_path, datacenter, faults, 40, orders=orders, expectations=each).run.outcomes
        for each in (limits, ["failovers <= 9"])
    )
    assert asked["ready_share"] > 0.05
    assert unasked["ready_share"] == pytest.approx(asked["ready_share"], rel=1e-4)
    assert asked["ready_share@*"] == pytest.approx(asked["ready_share"], rel=1e-3)


@pytest.mark.parametrize(("burst_s", "largest"), [(3, "db"), (25, "app")])
def test_a_short_peak_does_not_hide_a_lasting_load(tmp_path, burst_s, largest):
    burst = fault("load_burst", 4, "app", percent=50, lasts=burst_s)
    evidence = simulate(tmp_path, BUSY, [THROTTLE, burst], 40, expectations=["ready_share <= 5%"])
    assert next(iter(evidence.run.shortages[-1].worst.largest)) == largest


def test_a_shortage_follows_its_vms_through_a_second_failure(tmp_path):
    faults = [fault("slow_host", 2, "h*", percent=75), fault("host_crash", 8)]
    evidence = simulate(tmp_path, BUSY, faults, 90, expectations=["ready_share of db <= 5%"])
    [new_host] = [each.to_host for each in evidence.run.recoveries if each.vm == "db"]
    assert causes(evidence) == [[("host-cpu", new_host), ("host-cpu", "h1")]]


def test_a_limit_is_not_blamed_on_the_host(tmp_path):
    limited = db_with(
        cpu={"limit": "500MHz"}, volumes=[{"size": "8GiB", "qos": {"write_iops": 16}}]
    )
    clients = {"clients": [{"vms": "db", "every": "20ms"}]}
    burst = fault("load_burst", 1, "db", percent=80)
    limits = ["ready_share <= 5%", "latency_p95_s <= 20ms"]
    evidence = simulate(tmp_path, limited | clients, [burst], 6, expectations=limits)
    assert causes(evidence) == [[("cpu-limit", "db")], [("disk-limit", "db")]]


def test_a_gauge_of_cpu_load_names_the_busiest_host(tmp_path):
    burst = fault("load_burst", 2, "db", percent=90)
    evidence = simulate(tmp_path, {}, [burst], 8, hypotheses=[always("cpu_used_share <= 2%")])
    assert causes(evidence) == [[("host-cpu", "h1")]]


@pytest.mark.parametrize("has_scheduler", [False, True])
def test_a_lack_of_cpu_delays_answers_or_leaves_the_verdict_open(tmp_path, has_scheduler):
    hosts = {"hosts": [HOSTS | {"scheduler": {"time_slice": "30ms"}}]} if has_scheduler else {}
    limit = ["latency_p95_s <= 50ms"]
    evidence = simulate(tmp_path, BUSY | CLIENT | hosts, [THROTTLE], 10, expectations=limit)
    assert causes(evidence) == [[("host-cpu", "h1")] if has_scheduler else []]
    assert evidence.verdict.judgement == ("fail" if has_scheduler else "inconclusive")
    assert ("set 'scheduler: true'" in evidence.verdict.why) != has_scheduler


def test_a_starved_receiver_of_traffic_leaves_the_verdict_open(tmp_path):
    traffic = {"traffic": [{"name": "sql", "from": "far", "to": "db", "every": "500ms"}]}
    quick = [always("traffic_latency_p95_s <= 50ms")]
    evidence = simulate(tmp_path, BUSY | traffic, [THROTTLE], 10, hypotheses=quick)
    assert evidence.verdict.judgement == "inconclusive"
    assert "db ran short of CPU" in evidence.verdict.why


def test_a_busy_host_is_not_blamed_for_a_slow_link(tmp_path):
    busy = db_with(vcpus=6, **steady(95)) | {"hosts": [HOSTS | {"scheduler": True}]}
    slow = fault("slow_link", 2, latency="100ms")
    evidence = simulate(tmp_path, busy | CLIENT, [slow], 8, expectations=["latency_p95_s <= 90ms"])
    assert [each.worst.name for each in evidence.run.shortages] == ["h1"]
    why = observed_behind(evidence.verdict.findings[0], evidence.run)
    assert why == "slow responses from db during the slow_link on h1"


ONE_DIES = fault("guest_crash", 2, "app-3")
TWO_DIE = fault("guest_crash", 2, ["app-2", "app-3"])
WAVE = {"workload": {"kind": "sine", "mean": 40, "amplitude": 40, "period": "5m"}}

#: Kind of the group, keys of its members, faults, orders, and the load of the survivors.
SURVIVORS = {
    "two of three die": ("any", steady(85), [TWO_DIE], [], "255 %"),
    "just enough": ("any", steady(66), [ONE_DIES], [], None),
    "just too little": ("any", steady(68), [ONE_DIES], [], "102 %"),
    "one after the other": (
        "any",
        steady(40),
        [ONE_DIES, fault("guest_crash", 20, "app-2")],
        [],
        "120 %",
    ),
    "stopped by an order": ("any", steady(80), [], [{"at": 2, "do": "vm stop app-3"}], "120 %"),
    "a peak in skipped time": ("any", WAVE, [ONE_DIES], [], "120 %"),
    "a burst": (
        "any",
        steady(40),
        [ONE_DIES, fault("load_burst", 1, "app-*", percent=40)],
        [],
        "120 %",
    ),
    "replicas do the same work": ("primary", steady(85), [TWO_DIE], [], None),
}


@pytest.mark.parametrize("name", [*list(SURVIVORS)[:3], *at_night(*list(SURVIVORS)[3:])])
def test_a_pass_says_if_survivors_would_be_overloaded(tmp_path, name):
    kind, keys, faults, orders, load = SURVIVORS[name]
    members = {"name": "app-{}", "count": 3, "vcpus": 4, "memory": "2GiB"}
    datacenter = {
        "vms": [members | {"on_guest_fault": "leave"} | keys],
        "services": [{"name": "api", "needs": [{kind: "app-*", "takeover": 4}]}],
    }
    limit = ["service_lost_s <= 30s"]
    evidence = simulate(tmp_path, datacenter, faults, 400, orders=orders, expectations=limit)
    assert evidence.verdict.judgement == "pass"
    said = [each.text for each in evidence.caveats if "To carry the load" in each.text]
    assert [f"would need {load}" in text for text in said] == ([True] if load else [])
