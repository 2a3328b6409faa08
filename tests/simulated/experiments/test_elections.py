"""An outage that waits for HA is judged as if the lost host had been the HA master."""

import pytest

from tests.support.availability.cold_starts import CUT, H1_DIES, estate, simulate, vm

CLIENTS = {"clients": [{"vms": "app", "every": "1s"}]}


def judged(folder, platform, fault=H1_DIES, duration=60, **keys):
    file = estate(platform, vm("app", 2), **CLIENTS)
    return simulate(folder, file, [fault], duration, **{"expectations": []} | keys).verdict


@pytest.mark.parametrize(
    ("platform", "limit_s", "judgement"),
    [
        ("vsphere", 40, "fail"),
        ("vsphere", 50, "pass"),
        ("proxmox", 180, "fail"),
        ("proxmox", 195, "pass"),
    ],
)
def test_the_election_counts_although_the_value_lacks_it(tmp_path, platform, limit_s, judgement):
    verdict = judged(tmp_path, platform, duration=150, expectations=[f"downtime_s <= {limit_s}s"])
    assert verdict.judgement == judgement
    assert verdict.findings[0].value < limit_s
    assert "if h1 is the HA master" in verdict.why


@pytest.mark.parametrize(
    ("condition", "judgement"),
    [
        ("rto_s <= 40s", "fail"),
        ("longest_gap_s <= 40s", "fail"),
        ("service_availability >= 40%", "fail"),
        ("detection_s <= 30s", "pass"),
        ("given_up == 0", "pass"),
    ],
)
def test_it_counts_for_all_lengths_of_outages(tmp_path, condition, judgement):
    assert judged(tmp_path, "vsphere", expectations=[condition]).judgement == judgement


@pytest.mark.parametrize(("tolerance", "judgement"), [("40s", "fail"), ("55s", "pass")])
def test_it_uses_up_a_tolerance(tmp_path, tolerance, judgement):
    up = {"that": "service_up_share >= 100%", "when": "continuous", "tolerance": tolerance}
    assert judged(tmp_path, "vsphere", hypotheses=[up]).judgement == judgement


@pytest.mark.parametrize(("duration", "judgement"), [(48, "fail"), (65, "pass")])
def test_it_can_outlast_the_run(tmp_path, duration, judgement):
    up = {"that": "service_up_share >= 100%", "when": "end"}
    assert judged(tmp_path, "vsphere", duration=duration, hypotheses=[up]).judgement == judgement


def test_a_master_that_is_back_early_was_lost_all_the_same(tmp_path):
    fault = H1_DIES | {"lasts": 30}
    verdict = judged(tmp_path, "proxmox", fault, 170, expectations=["downtime_s <= 160s"])
    assert (verdict.judgement, verdict.findings[0].value < 160) == ("fail", True)


@pytest.mark.parametrize(
    ("platform", "fault"),
    [
        ("fusioncompute", H1_DIES),
        ("vsphere", CUT),
        ("vsphere", {"kind": "host_hang", "at": 10, "lasts": 8, "targets": "h1"}),
    ],
)
def test_other_outages_have_none(tmp_path, platform, fault):
    verdict = judged(tmp_path, platform, fault, 200, expectations=["downtime_s <= 5m"])
    assert verdict.judgement == "pass"
    assert "master" not in verdict.why
