"""Days and years with skipped time: instants, causes, records, and the library."""

from __future__ import annotations

import csv
from dataclasses import replace

import pytest

from cluster import Datacenter
from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.quiet import COUNTED_S
from cluster.simulated.runs.record import record
from cluster.simulated.runs.replay import repeat
from cluster.simulated.runs.run import RunRequest, opened, run
from cluster.simulated.runs.summary import document_of
from fusion.errors import InvalidInput
from tests.support.availability.platform_estates import simulate
from tests.support.worlds.quiet_runs import BALANCED, FULL, SHOP, described, request_with

HOUR_S, DAY_S = 3600.0, 86_400.0


def test_a_quiet_year_counts_all_requests_and_samples_its_loads():
    outcome = run(RunRequest(described(SHOP | {"seed": 2}), 365 * DAY_S, skips_quiet=True))
    assert outcome.sound
    assert outcome.rpcs < 2000
    assert outcome.availability.counts.answered == pytest.approx(2 * 365 * DAY_S / 3, abs=10)
    assert outcome.availability.longest_gap_s == pytest.approx(3.0, abs=0.01)
    (cluster,) = outcome.clusters
    capacity_mhz = sum(host.vm_cpu_mhz for host in described(SHOP).hosts)
    assert cluster.hosts.utilisation == pytest.approx(4000 * 1.425 / capacity_mhz, rel=0.03)
    assert document_of(outcome)["skipped_s"] > 365 * DAY_S - 200


WAVES = [{**vm, "vcpus": 8, "workload": SHOP["vms"][0]["workload"]} for vm in BALANCED["vms"]]


@pytest.mark.parametrize(
    ("changed", "why"),
    [
        (
            {"vms": WAVES, "hosts": [{**SHOP["hosts"][0], "numa_nodes": 2}]},
            "cluster default is balancing changing loads on NUMA hosts",
        ),
        ({"second_site": {"name": "lyon"}}, "there is a second site"),
    ],
)
def test_a_run_that_cannot_skip_is_exact_and_names_the_cause(changed, why):
    request = RunRequest(described({**BALANCED, **changed}), 80.0)
    outcome = run(replace(request, skips_quiet=True))
    assert outcome.digest == run(request).digest
    assert outcome.skipped_s == 0
    assert why in str(outcome.quiet)
    assert sum(each.lasted_s for each in outcome.quiet.not_skipped) == pytest.approx(80.0)


def test_a_record_has_the_instants_of_the_calendar_and_repeats(tmp_path):
    request = request_with(FULL, 3 * DAY_S, {DAY_S: "host_crash h3 for 5h"})
    outcome = record(replace(request, skips_quiet=True), tmp_path, current_origin())
    assert outcome.services[0].lost_s == pytest.approx(5 * HOUR_S + 60, abs=15)
    with (tmp_path / "events.csv").open() as file:
        (dead,) = [row for row in csv.DictReader(file) if row["kind"] == "host.dead"]
    assert DAY_S < float(dead["time_s"]) < DAY_S + 15
    with (tmp_path / "hosts.csv").open() as file:
        off_s = [float(row["time_s"]) for row in csv.DictReader(file) if row["on"] == "0"]
    assert len(off_s) > 10
    assert DAY_S <= min(off_s[3:]) <= max(off_s) <= DAY_S + 5 * HOUR_S + 1
    assert repeat(read_manifest(tmp_path)).identical


def test_a_run_that_stops_within_quiet_time_goes_on_as_without_the_stop():
    request = RunRequest(described(SHOP), 2 * DAY_S, skips_quiet=True)
    with opened(request) as running:
        running.advance(DAY_S)
        assert running.now_s < DAY_S
        outcome = running.finish()
    assert outcome.digest == run(request).digest


def test_the_library_skips_and_dates_everything_by_the_calendar(tmp_path):
    with Datacenter.simulate(FULL) as dc:
        assert dc.run("2d", skip_quiet=True).skipped_s > 2 * DAY_S - 200
        began_s, host = dc.now, dc.vms["db"].host
        with dc.fault("host_crash", host):
            passed = dc.run("6h", skip_quiet=True)
        assert passed.skipped_s + sum(each.lasted_s for each in passed.not_skipped) == (
            pytest.approx(6 * HOUR_S)
        )
        assert passed.skipped_s > 5.9 * HOUR_S
        dc.wait_until(lambda: dc.services["shop"].state == "up", every="1s")
        assert dc.services["shop"].lost_s == pytest.approx(dc.now - began_s, abs=10)
        gaps = [gap for pair in dc.net.traffic() for gap in pair.gaps]
        assert [gap.from_s for gap in gaps] == pytest.approx([began_s] * 2, abs=4)
        (box,) = [each for each in dc.hosts[host].black_box().boxes if each.loss]
        assert box.until_s == pytest.approx(began_s, abs=3.1)
        dc.write_run(tmp_path / "run")  # raises unless its repetition has the same digest


@pytest.mark.parametrize("until_s", [600.0, 2 * HOUR_S, COUNTED_S - 1, COUNTED_S + 1])
def test_the_library_skips_with_and_without_counts_of_messages(until_s, tmp_path):
    with Datacenter.simulate(SHOP) as dc:
        assert dc.run(until_s - dc.now, skip_quiet=True).skipped_s > until_s - 300
        assert dc.now == pytest.approx(until_s)
        dc.write_run(tmp_path / "run")  # raises unless its repetition has the same digest


def test_skip_quiet_is_true_or_false():
    with Datacenter.simulate(SHOP) as dc, pytest.raises(InvalidInput, match="skip_quiet"):
        dc.run("1h", skip_quiet="yes")


def test_a_skip_waits_for_the_second_check_of_the_failover_capacity():
    def alarms_s(duration, **options):
        cluster, vms = {"admission": {"policy": "slots"}}, {"vm-2": {"initial_host": "h1"}}
        with simulate("none", 2, cluster=cluster, vms=vms) as dc:
            dc.run(7)
            dc.fault("host_crash", "h2")
            dc.run(duration, **options)
            return [each.time_s for each in dc.events.matching("cluster.reserve")]

    (exact_s,) = alarms_s("1m")
    assert alarms_s("2d", skip_quiet=True) == [pytest.approx(exact_s)]


def test_a_skip_ends_when_a_plan_of_hibernation_gives_up():
    with simulate("none", 1, vms={"vm-1": {"hibernation": {"at": "00:01"}}}) as dc:
        dc.vms["vm-1"].pause()
        dc.run("20h", skip_quiet=True)
        _, given_up = dc.events.matching("vm.hibernation-plan")
        assert given_up.time_s == pytest.approx(60 + 3600 + 10, abs=0.1)  # the next retry
