"""The library skips each wait for a known instant, and nothing that users read differs."""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

import pytest

from cluster import Datacenter, InvalidInput
from cluster.simulated.runs.targets import SiteTargets
from tests.support.plugins.seeded_tests import rest_at_night

HOSTS = {"name": "h{}", "count": 3, "cores": 8, "memory": "256GiB"}
SIZE = {"vcpus": 2, "memory": "32GiB"}
VM = SIZE | {"name": "db", "boot": "3m", "shutdown": "2m", "initial_host": "h1"}
REAL = {"platform": "fusioncompute", "hosts": [HOSTS]}
PLAIN = REAL | {"vms": [VM], "clients": [{"vms": ["db"], "every": "1s"}]}
SLOW_LINKS = PLAIN | {"hosts": [HOSTS | {"migration_network": "500Mbit/s"}]}
LOCAL_DISKS = SLOW_LINKS | {
    "storage": {"local": [{"name": "ssd", "hosts": "*", "capacity": "1TiB"}]},
    "vms": [VM | {"memory": "1GiB", "volumes": [{"datastore": "ssd", "size": "12GiB"}]}],
}
PAIR = REAL | {
    "clusters": [{"name": "main", "ha": False}],
    "vms": [VM, VM | {"name": "db-2", "initial_host": "h2"}],
    "services": [{"name": "sql", "needs": [{"primary": "db*", "takeover": "270s"}]}],
}
WAVE = {"kind": "sine", "mean": 50, "amplitude": 50, "period": "140s"}
BURSTS = {"kind": "bursts", "base": 5, "peak": 100, "mean_gap": "20s", "mean_burst": "10s"}
LOADED = {
    "hosts": [HOSTS | {"count": 1, "cores": 4}],
    "traffic": [
        {"from": "web", "to": "batch"},
        {"name": "backup", "kind": "bulk", "from": "batch", "to": "web", "rate": "100kbit/s"},
    ],
    "vms": [
        SIZE
        | {
            "name": "web",
            "vcpus": 4,
            "mhz": 2600,
            "workload": WAVE,
        },
        SIZE | {"name": "batch", "workload": BURSTS},
    ],
    "clusters": [{"name": "main", "drs": {"interval": "60s"}}],
    "clients": [{"vms": ["web"], "every": "1s"}],
}


def crash(dc):
    dc.run("20s", exact=True)
    dc.hosts["h1"].crash()
    dc.run("5m")


def power_cycle(dc):
    dc.hosts["h1"].off(shut_down=True)
    dc.hosts["h1"].on()


WAITS = {
    "guest reboot": (PLAIN, lambda dc: dc.vms["db"].reboot()),
    "migration": (SLOW_LINKS, lambda dc: dc.vms["db"].migrate()),
    "lease": (PLAIN | {"storage": {"lease": "5m"}}, crash),
    "failover": (PLAIN, crash),
    "takeover": (PAIR, crash),
    "host shutdown and boot": (PLAIN, power_cycle),
    "rolling patch": (PLAIN, lambda dc: dc.hosts.roll_maintenance("h1")),
    "evacuation": (SLOW_LINKS, lambda dc: dc.hosts["h1"].enter_maintenance()),
    "migration with disks": (LOCAL_DISKS, lambda dc: dc.vms["db"].migrate(with_disks=True)),
}


class Seen(NamedTuple):
    events: list[tuple[str, float]]
    metrics: Counter
    skipped_share: float


def seen_in(file, script, *, exact):
    with Datacenter.simulate(file, exact=exact) as dc:
        world, metrics = dc._driver.world, Counter()
        site = SiteTargets(world, 5.0, str)
        dc._driver.in_turn(site.present)  # some roles publish only once they have been scraped
        script(dc)
        with dc._driver.turn():
            site.publish()
            collectors = (it for target in site.present() for it in target.collectors or ())
            for sample in (it for each in collectors for of in each.collect() for it in of.samples):
                metrics[sample.name] += sample.value
        events = [(event.kind, event.time_s) for event in dc.events]
        return Seen(events, metrics, world.loop.skipped_s / dc.now)


def compared(file, script, *, within_s=0.01):
    exact, short = (seen_in(file, script, exact=it) for it in (True, False))
    assert exact.skipped_share == 0
    assert short.events == [
        (kind, pytest.approx(at_s, abs=within_s)) for kind, at_s in exact.events
    ]
    return exact, short


@pytest.mark.parametrize("name", rest_at_night(list(WAITS)))
def test_a_wait_is_skipped_and_ends_in_time(name):
    is_copy = WAITS[name][0] in (SLOW_LINKS, LOCAL_DISKS)
    exact, short = compared(*WAITS[name], within_s=0.5 if is_copy else 0.01)
    assert short.skipped_share > 0.5
    for total in ("fusion_client_requests_total", "fusion_service_lost_seconds_total"):
        assert short.metrics[total] == pytest.approx(exact.metrics[total], rel=0.01)


def test_skipped_time_has_its_load_alarms_and_counts():
    exact, short = compared(LOADED, lambda dc: dc.run("6m"))
    assert short.skipped_share > 0.5
    assert [kind for kind, _ in exact.events].count("cluster.cpu-usage") == 3
    for total in (
        *("fusion_vm_cpu_ready_seconds_total", "fusion_host_cpu_used_mhz_seconds_total"),
        *("fusion_agent_reports_total", "fusion_vrm_reports_total", "fusion_agent_renewals_total"),
        *("fusion_array_operations_total", "fusion_vrm_balancing_plans_total"),
        *("fusion_port_received_bytes_total", "fusion_agent_guest_answers_total"),
    ):
        assert exact.metrics[total] > 0, total
        assert short.metrics[total] == pytest.approx(exact.metrics[total], rel=0.01), total


@pytest.mark.parametrize("duration", ["2m", "3h"])
def test_a_constant_load_raises_its_alarm_in_time(duration):
    full = {"kind": "constant", "percent": 100}
    file = {"hosts": LOADED["hosts"], "vms": [LOADED["vms"][0] | {"workload": full}]}
    exact = seen_in(file, lambda dc: dc.run("1m"), exact=True)
    assert exact.events[-1][0] == "cluster.cpu-usage"
    assert seen_in(file, lambda dc: dc.run(duration), exact=False).events == exact.events


@pytest.mark.parametrize("after_s", [45, 200])
def test_a_black_box_shows_the_last_minute_of_the_calendar(after_s):
    boxes = []

    def reboot_and_crash(dc):
        dc.vms["db"].reboot()
        dc.run(after_s)
        dc.hosts["h1"].crash()
        rows = dc.hosts["h1"].black_box().to_dict()["boxes"][0]["rows"]
        assert all(row["vrm_age_s"] < 1.1 for row in rows)
        boxes.append([(row["vms"][0]["state"], len(row["events"])) for row in rows])

    compared(PLAIN | {"vms": [VM | {"boot": "1m", "shutdown": "5s"}]}, reboot_and_crash)
    assert boxes[1] == boxes[0]


def rolled_back(dc):
    snapshot = dc.vms["db"].snapshot("before")
    dc.run("4m")
    dc.vms["db"].stop("force")
    snapshot.restore()
    dc.vms["db"].start()
    return dc.clients.verify()[0].rolled_back


def lost_with_host(dc):
    dc.run("7m")
    crash(dc)
    return dc.clients.verify()[0].lost


REPLICATED = PLAIN | {
    "platform": "proxmox",
    "storage": {"local": [{"name": "zfs", "hosts": "*", "capacity": "1TiB", "replication": "5m"}]},
    "vms": [VM | {"boot": "30s", "volumes": [{"datastore": "zfs", "size": "10GiB"}]}],
}


@pytest.mark.parametrize(("file", "script"), [(PLAIN, rolled_back), (REPLICATED, lost_with_host)])
def test_entries_of_skipped_time_count_when_they_are_lost(file, script):
    counts = []
    _, short = compared(file, lambda dc: counts.append(script(dc)))
    assert short.skipped_share > 0.5
    assert counts[1] == counts[0] > 100


def test_entries_that_fill_a_datastore_are_not_skipped():
    small = {"arrays": [{"name": "san", "datastores": [{"name": "ds", "capacity": "200MiB"}]}]}
    client = {"vms": ["db"], "every": "1s", "size": "1MiB"}
    file = PLAIN | {"storage": small, "clients": [client]}
    exact, _ = compared(file, lambda dc: dc.run("4m"))
    assert "vm.held" in dict(exact.events)
    with Datacenter.simulate(file) as dc:
        dc.run("30h")
        assert [it.time_s for it in dc.events if it.kind == "vm.held"] == [
            pytest.approx(dict(exact.events)["vm.held"], abs=0.01)
        ]


@pytest.mark.parametrize(
    ("at_launch", "options", "skips"),
    [
        ({}, {}, True),
        ({}, {"exact": True}, False),
        ({}, {"skip_quiet": False}, False),
        ({"exact": True}, {}, False),
        ({"exact": True}, {"exact": False}, True),
        ({"exact": True}, {"skip_quiet": True}, True),
    ],
)
def test_a_run_skips_unless_it_is_to_be_exact(at_launch, options, skips):
    with Datacenter.simulate(PLAIN, **at_launch) as dc:
        assert (dc.run("70s", **options).skipped_s > 0) == skips
        with pytest.raises(InvalidInput, match="contradict"):
            dc.run("1s", exact=True, skip_quiet=True)


def test_only_skips_longer_than_an_hour_sample_the_loads():
    with Datacenter.simulate(LOADED | {"clusters": [{"name": "main"}]}) as dc:
        assert dc.run("10m").sampled_s == 0
        assert dc.run("5h").sampled_s > 4.9 * 3600
