"""An outage starts at its cause, and is called permanent only if it is."""

import pytest

from cluster import Datacenter
from cluster.tools.console.catalog import read
from fusion.health.accounts.words import AFTER_FAULT, NO_TIMER
from tests.simulated.outage_accounts.labs import FULL, SHOP, cluster
from tests.support.experiments.lab_experiments import (
    POOL,
    WITH_PORT,
    db_with,
    fault,
    simulate,
)
from tests.support.plugins.seeded_tests import rest_at_night

PAIR = {"storage": {"standby": True}}
STAYS = cluster(storage_fault="wait")

#: Faults that keep db down for as long as they last.
LASTING = {
    "array": (STAYS, "array_crash", ["san-1"], {}),
    "both array nodes": (PAIR | STAYS, "array_node_crash", ["san-1-a", "san-1-b"], {}),
    "path to a pair": (PAIR | STAYS, "partition", ["h1"], {"planes": ["storage"]}),
    "no room": (FULL, "host_crash", ["h1"], {}),
    "pool": (POOL, "host_crash", ["h2", "h3"], {}),
    "service network": ({}, "partition", ["h1"], {"planes": ["service"]}),
    "port": (WITH_PORT, "closed_port", ["db"], {}),
    "guest": (db_with(on_guest_fault="leave"), "guest_hang", ["db"], {}),
}


def recorded(dc, folder):
    """Return db's only outage and the first fault, as the console has them."""
    dc.write_run(folder)
    tables = read(folder).document["tables"]
    (outage,) = (row for row in tables["accounts"].values() if row["name"] == "db")
    return outage, next(iter(tables["faults"].values()))


@pytest.mark.parametrize("case", rest_at_night(LASTING))
def test_a_fault_with_a_duration_needs_no_operator(case, tmp_path):
    datacenter, kind, targets, options = LASTING[case]
    with Datacenter.simulate(SHOP | datacenter, seed=1) as dc:
        dc.run(4.4)
        dc.fault(kind, *targets, duration=30, **options)
        dc.run(60)
        outage, injected = recorded(dc, tmp_path / "run")

    assert outage["ended"]
    assert outage["began"] >= injected["began"]
    estimates = [(row["end"], row["due"]) for row in outage["outlooks"]]
    assert NO_TIMER not in dict(estimates)
    assert (AFTER_FAULT, injected["ends"]) in estimates


@pytest.mark.parametrize("case", rest_at_night(LASTING))
def test_a_fault_without_a_duration_needs_one(case, tmp_path):
    datacenter, kind, targets, options = LASTING[case]
    with Datacenter.simulate(SHOP | datacenter, seed=1) as dc:
        dc.fault(kind, *targets, **options)
        dc.run(40)
        outage, _ = recorded(dc, tmp_path / "run")

    assert outage["outlooks"][-1]["end"] == NO_TIMER


def test_the_end_of_a_fault_does_not_start_a_vm_without_ha(tmp_path):
    with Datacenter.simulate(SHOP | db_with(ha=False), seed=1) as dc:
        dc.fault("host_crash", "h1", duration=30)
        dc.run(20)
        outage, _ = recorded(dc, tmp_path / "run")

    assert outage["outlooks"][-1]["end"] == NO_TIMER


@pytest.mark.parametrize("kind", ["array_node_crash", "array_node_hang"])
def test_an_array_takeover_shows_its_end(kind, tmp_path):
    with Datacenter.simulate(SHOP | PAIR, seed=1) as dc:
        dc.run(4.4)
        dc.fault(kind, "san-1-a")
        dc.run(20)
        outage, injected = recorded(dc, tmp_path / "run")

    assert outage["began"] == pytest.approx(injected["began"], abs=0.1)
    assert outage["outlooks"]
    for estimate in outage["outlooks"]:
        assert estimate["waits"][0]["cause"] == "array-takeover"
        assert estimate["due"] == pytest.approx(outage["ended"], abs=1.5)


def test_an_experiment_counts_no_downtime_before_the_fault(tmp_path):
    run = simulate(tmp_path, STAYS, [fault("array_crash", 4.4, "san-1", lasts=6)], 20).run

    (account,), (downtime,) = run.accounts, run.downtimes
    assert account.phases[0].from_s == pytest.approx(run.faults[0].began_s, abs=0.1)
    assert downtime.total_s(run.lasted_s) == pytest.approx(account.lost_s, abs=0.01)


@pytest.mark.parametrize(
    ("platform", "hang_s", "cause"),
    [
        ("fusioncompute", 30, "host-down"),
        ("fusioncompute", 200, "fencing"),
        ("proxmox", 40, "host-down"),
        ("proxmox", 90, "fencing"),  # the watchdog comes first
        ("vsphere", 12, "host-down"),
    ],
)
def test_a_hang_that_ends_in_time_needs_no_restart(platform, hang_s, cause):
    with Datacenter.simulate(SHOP | {"platform": platform}, seed=1) as dc:
        dc.run(5)
        dc.fault("host_hang", "h1", duration=hang_s)
        dc.run(8)
        assert [[wait.cause for wait in it.awaited] for it in dc.status().accounts] == [[cause]] * 2
        dc.run(min(hang_s, 90) - 5)
        assert (dc.services["shop"].account().phases[0].cause == "host-down") == (
            cause != "fencing"
        )
