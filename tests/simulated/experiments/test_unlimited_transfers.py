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


@pytest.mark.parametrize(("host", "is_said"), [("h2", True), ("h3", False)])
def test_a_migration_over_a_lossy_link(tmp_path, host, is_said):
    lossy = fault("lossy_link", 1, host, loss="1%")
    keys = {
        "orders": [{"at": 2, "do": "vm migrate db --to h2"}],
        "expectations": ["orders_s <= 1m"],
    }
    evidence = simulate(tmp_path, {}, [lossy], 15, **keys)
    assert is_left_open_by("slow down migrating db", evidence) == is_said
