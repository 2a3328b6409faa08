"""A pass stays open where a real link would have held up a disk load, a copy or a migration."""

import pytest

from tests.support.experiments.lab_experiments import CLIENT, db_with, fault, simulate

#: It writes 8.4 Mbit/s.
WRITER = CLIENT | db_with(disk={"iops": 100, "rate": "1MiB/s", "reads": "0%"})


def doubt_of(evidence):
    assert evidence.verdict.judgement in ("pass", "inconclusive")
    return evidence.verdict.why if evidence.verdict.judgement == "inconclusive" else ""


def is_left_open_by(words, evidence):
    assert words in doubt_of(evidence) or not doubt_of(evidence)
    return bool(doubt_of(evidence))


@pytest.mark.parametrize(("bandwidth", "is_said"), [("8Mbit/s", True), ("9Mbit/s", False)])
def test_a_narrow_storage_link(tmp_path, bandwidth, is_said):
    narrow = fault("bandwidth", 1, bandwidth=bandwidth, planes=["storage"])
    evidence = simulate(tmp_path, WRITER, [narrow], 5, expectations=["latency_p95_s <= 50ms"])
    assert is_left_open_by("use no link bandwidth", evidence) == is_said


@pytest.mark.parametrize(("loss", "verdict"), [("5%", "fail"), ("0.01%", "pass")])
def test_a_lossy_line_slows_copies_down(tmp_path, loss, verdict):
    sites = {
        "second_site": {"name": "far", "delay": "10ms", "loss": loss},
        "site_groups": [{"name": "all", "vms": "db", "every": "30s"}],
    }
    young = {"that": "copy_age_s <= 1m", "when": "continuous"}
    burst = fault("load_burst", 1, "db", percent=10)
    evidence = simulate(tmp_path, WRITER | sites, [burst], 100, hypotheses=[young])
    assert evidence.verdict.judgement == verdict


MIGRATION = {
    "orders": [{"at": 2, "do": "vm migrate db --to h2"}],
    "expectations": ["orders_s <= 10s"],
}


@pytest.mark.parametrize(("host", "is_said"), [("h2", True), ("h3", False)])
def test_a_migration_over_a_narrow_link(tmp_path, host, is_said):
    narrow = fault("bandwidth", 1, host, bandwidth="10Mbit/s")
    evidence = simulate(tmp_path, {}, [narrow], 15, **MIGRATION)
    assert is_left_open_by("slow down migrating db", evidence) == is_said


@pytest.mark.parametrize(
    ("host", "keys", "verdict"),
    [
        ("h2", {"loss": "5%"}, "fail"),
        ("h2", {"loss": "0.001%"}, "pass"),
        ("h3", {"loss": "5%"}, "pass"),
        ("h2", {"loss": "5%", "latency": "100ms", "lasts": 4}, "pass"),
    ],
)
def test_packet_loss_slows_a_migration_down_while_it_lasts(tmp_path, host, keys, verdict):
    lossy = fault("slow_link", 1, host, planes=["migration"], **{"latency": 0} | keys)
    datacenter = db_with(memory="1GiB", memory_used="80%")
    assert simulate(tmp_path, datacenter, [lossy], 20, **MIGRATION).verdict.judgement == verdict


@pytest.mark.parametrize("every", ["1s", "20ms"])
def test_packet_loss_delays_a_protected_vm_at_any_request_interval(tmp_path, every):
    busy = {"memory_profile": "database", "workload": {"kind": "constant", "percent": 80}}
    datacenter = db_with(fault_tolerance=True, **busy) | {
        "clients": [{"vms": "db", "every": every}]
    }
    lossy = fault("slow_link", 2, planes=["migration"], loss="5%", latency="20ms", lasts=8)
    evidence = simulate(tmp_path, datacenter, [lossy], 20, expectations=["longest_gap_s <= 1m"])
    assert 3 < evidence.run.outcomes["longest_gap_s"] < 11
