"""Streams, overhead, zero pages and processors take their time, and forecasts know them."""

import pytest

from tests.support.migration.patching import ended, running

SWITCH = {"traffic": [{"from": "v1", "to": "v2", "every": "10s"}]}


def two_hosts(link="10Gbit/s", *, hosts=None, vms=None, **keys):
    hosts = {"count": 2, "memory": "2TiB", "migration_network": link, "boot": "0s"} | (hosts or {})
    vms = {"count": 8, "memory": "16GiB", "initial_host": "h1"} | (vms or {})
    return running(hosts=hosts, vms=vms, **keys)


def evacuation_s(dc):
    """Empty the first host without a failed migration, in about the time of the dry run."""
    plan = dc.hosts.roll_maintenance("h1", dry_run=True)
    task = dc.hosts["h1"].enter_maintenance()
    assert {each.outcome for each in dc.migrations} == {"moved"}
    assert task.ended_s - task.started_s == pytest.approx(plan.evacuation_s, rel=0.05)
    return task.ended_s - task.started_s


@pytest.mark.parametrize("switch", [{}, SWITCH], ids=["plain", "switch"])
@pytest.mark.parametrize("compression", ["none", "lz4", "zstd"])
@pytest.mark.parametrize("gbit", [pytest.param(1, marks=pytest.mark.nightly), 10, 25, 100])
def test_eight_databases_leave_a_host_as_forecast(gbit, compression, switch):
    with two_hosts(f"{gbit}Gbit/s", migration={"compression": compression}, **switch) as dc:
        assert evacuation_s(dc) == pytest.approx(dc.migrations[0].forecast.duration_s, rel=0.05)


@pytest.mark.parametrize(("switch", "cores"), [({}, 4.5), (SWITCH, 2)], ids=["plain", "switch"])
def test_many_threads_have_only_the_cores_that_exist(switch, cores):
    settings = {"compression": "zstd", "threads": 64}
    with two_hosts("100Gbit/s", hosts={"cores": 8}, migration=settings, **switch) as dc:
        assert evacuation_s(dc) == pytest.approx(275 / cores, rel=0.05)
        assert dc.migrations[0].forecast.bottleneck == "processors"


def test_standbys_claim_no_more_of_dom0_than_their_threads_and_release_it():
    with two_hosts("25Gbit/s", vms={"count": 4, "vcpus": 1}, **SWITCH) as dc:
        tasks, claims = [vm.protect(wait=False) for vm in dc.vms], []
        while any(task.ended_s is None for task in tasks):
            dc.run("1s")
            claims.append(dc.hosts["h1"].cpu().dom0_demand_cores)
        assert {task.status for task in tasks} == {"succeeded"}
        assert max(claims) == pytest.approx(4 * 2, abs=0.1)
        dc.run("5s")
        assert dc.hosts["h1"].cpu().dom0_demand_cores < 1


@pytest.mark.parametrize(("zero", "expected_s"), [("99%", 12.8), ("90%", 12.0), ("80%", 23.7)])
def test_zero_pages_are_read_while_others_are_sent(zero, expected_s):
    vms = {"count": 1, "memory": "128GiB", "memory_profile": "fresh"}
    with two_hosts(vms=vms, memory_profiles={"fresh": {"zero": zero}}) as dc:
        assert evacuation_s(dc) == pytest.approx(expected_s, rel=0.03)


@pytest.mark.parametrize(("count", "expected_s"), [(1, 8), (4, 8), (8, 13.6)])
def test_a_stream_leaves_the_rest_of_the_link_to_others(count, expected_s):
    with two_hosts(vms={"count": count, "memory": "2GiB"}, migration={"stream": "2Gbit/s"}) as dc:
        assert evacuation_s(dc) == pytest.approx(expected_s, rel=0.05)


def test_a_long_overhead_holds_the_slot_and_is_no_lack_of_progress():
    settings = {"overhead": "50s", "per_host": 1}
    with two_hosts(vms={"count": 2, "memory": "2GiB"}, migration=settings) as dc:
        assert evacuation_s(dc) == pytest.approx(2 * (50 + 1.8), rel=0.01)


def test_a_migration_is_cancelled_in_its_overhead():
    with two_hosts(vms={"count": 1}, migration={"overhead": "50s"}) as dc:
        task = dc.vms["v1"].migrate(wait=False)
        dc.run("5s")
        task.cancel()
        assert ended(dc, task).status == "cancelled"
        assert task.ended_s - task.started_s < 6
        assert (dc.vms["v1"].host, dc.migrations[0].progress.wire_bytes) == ("h1", 0)


@pytest.mark.parametrize(("profile", "share"), [("database", 0.0), ("memory-hog", 0.7)])
def test_forecast_and_result_have_the_throttle(profile, share):
    vms = {"count": 1, "memory": "8GiB", "memory_profile": profile}
    with two_hosts(vms=vms, migration={"compression": "zstd"}) as dc:
        forecast = dc.vms["v1"].migrate(dry_run=True).forecast
        dc.vms["v1"].migrate()
        assert forecast.throttle_share == dc.migrations[0].progress.throttle_share == share
        assert forecast.used_bytes == pytest.approx(0.9 * forecast.memory_bytes)
        naming_it = [it.kind for it in dc.events if "throttled by up to" in it.message]
        assert naming_it == (["vm.migrate"] if share else [])


def test_a_forecast_knows_a_memory_hog_while_it_lasts():
    with two_hosts(vms={"count": 1, "memory": "4GiB"}) as dc:
        usual = dc.vms["v1"].migrate(dry_run=True).forecast
        dc.fault("guest_memory_hog", "v1", rate="2GiB/s")
        dc.run("2s")
        assert evacuation_s(dc) > 3 * usual.duration_s
        dc.hosts["h1"].exit_maintenance()
        dc.faults.heal()
        dc.run("2s")
        assert dc.vms["v1"].migrate(dry_run=True).forecast == usual


def test_migrations_that_gave_up_together_are_repeated_singly():
    vms = {"memory": "2GiB", "memory_profile": "busy"}
    profiles = {"busy": {"writes": [{"set": "40%", "rate": "300MB/s"}]}}
    settings = {"no_convergence": "give-up", "rounds": 4}
    with two_hosts(vms=vms, migration=settings, memory_profiles=profiles) as dc:
        plan = dc.hosts.roll_maintenance("h1", dry_run=True)
        task = dc.hosts["h1"].enter_maintenance()
        assert [it.outcome.split(":")[0] for it in dc.migrations] == ["stayed"] * 8 + ["moved"] * 8
        assert task.ended_s - task.started_s == pytest.approx(plan.evacuation_s, rel=0.05)


@pytest.mark.parametrize("switch", [{}, SWITCH], ids=["plain", "switch"])
def test_drs_expects_the_duration_of_the_forecast(switch):
    settings = {"compression": "zstd", "threads": 4, "overhead": "3s"}
    cluster = {"drs": {"automation": "manual"}}
    with two_hosts(
        "100Gbit/s", vms={"vcpus": 12}, migration=settings, cluster=cluster, **switch
    ) as dc:
        move = dc.drs.run().recommendations[0]
        forecast = dc.vms[move.vm].migrate(dry_run=True).forecast
        assert move.duration_s == pytest.approx(forecast.duration_s)
