"""Runs that skip their quiet time have the events and results of exact ones."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.simulated.network.wires import Wires
from cluster.simulated.runs import quiet
from cluster.simulated.runs.run import RunRequest
from fusion.availability.services.silences import ClientSilences
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.faults.distributions import Exponential, LogNormal
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import FaultPlan, random_plan
from tests.support.plugins.seeded_tests import at_night, rest_at_night
from tests.support.worlds.quiet_runs import (
    BALANCED,
    FULL,
    PAIRED,
    PROTECTED,
    SHOP,
    compare,
    described,
    request_with,
)

OF_NODES = [kind for kind in FaultKind if "_node_" in kind]
ELSEWHERE = (*OF_NODES, FaultKind.NODE_LOSS, FaultKind.SITE_LOSS, FaultKind.SITE_PARTITION)
USUAL = (FaultKind.PARTITION,)  # crashes of hosts and slow links have tests of their own
OTHERS = [kind for kind in FaultKind if kind not in (*ELSEWHERE, *USUAL)]
DATACENTERS = {
    "shop": SHOP,
    "full": FULL,
    "paired": PAIRED,
    "balanced": BALANCED,
    "protected": PROTECTED,
}


def with_fault(tree, kind, lasts_s=171, target=None):
    """Return a run with one long fault, and quiet time before, during and after it."""
    parties = Parties.of(described(tree))
    target = target or ("" if kind.spec.only_target else parties.all_of(kind.spec.targets)[0])
    given = [f"{key} {value}" for key, value in kind.spec.example.items()]
    lasts = [f"for {lasts_s}s"] if kind.spec.has_duration else []
    text = " ".join(["fault", kind.upper(), target, *given, *lasts])
    return request_with(tree, lasts_s + 230.0, {127.3: text})


@pytest.mark.parametrize("kind", [*USUAL, *at_night(*OTHERS)])
def test_every_kind_of_fault(kind):
    pool = {"name": "tank", "like": "ceph", "hosts": "*", "disks": "1TiB", "used": "5GiB"}
    tree = SHOP | {"storage": {"pools": [pool]}} if kind is FaultKind.DISK_LOSS else SHOP
    lasts_s = 40 if kind is FaultKind.PARTITION else 171  # no time is skipped during a partition
    outcome, differences = compare(with_fault(tree, kind, lasts_s))
    assert differences == []
    assert outcome.skipped_s >= 60


@pytest.mark.parametrize("kind", rest_at_night(OF_NODES))
def test_faults_of_pairs(kind):
    outcome, differences = compare(with_fault(PAIRED, kind))
    assert differences == []
    assert outcome.skipped_s >= 120


LONG_FAULTS = [
    "PARTITION h1 planes storage direction in",
    "PARTITION h1 planes storage direction out",
    "PARTITION h1 planes management direction in",
    "PARTITION h1 planes management direction out",
    "PARTITION h1 peers vrm",
    "PARTITION h1",
    "PARTITION vrm",
    "HOST_HANG h1",
]


@pytest.mark.parametrize(
    "case", rest_at_night([f"{on}: {it}" for on in ("vsphere", "proxmox") for it in LONG_FAULTS])
)
def test_the_long_waits_of_platforms(case, monkeypatch):
    """Many of them are polled, so no timer ends a skip for them."""
    monkeypatch.setattr(quiet, "COUNTED_S", 0.0)  # as in long runs, which skip during partitions
    platform, fault = case.split(": ")
    cluster = {"name": "default", "storage_fault": "restart"}
    vms = [each | {"initial_host": "h1"} for each in PROTECTED["vms"]]
    tree = SHOP | {
        "platform": platform,
        "clusters": [cluster],
        "vms": vms,
        "traffic": [],
        "services": [],
    }
    _, differences = compare(
        request_with(tree, 620.0, {27.3: f"fault {fault} for 570s"}), gaps_s=3.0
    )
    retries = ("hand-over refused", "hand-over unanswered", "renewal barred")  # regular work
    assert [it for it in differences if not any(retry in it for retry in retries)] == []


def test_random_latencies_are_those_of_the_exact_run():
    outcome, differences = compare(with_fault(SHOP, FaultKind.SLOW_LINK, 40))
    assert differences == []
    assert outcome.skipped_s >= 60
    assert "fault slow_link was active" in [each.why for each in outcome.quiet.not_skipped]


@pytest.mark.parametrize(("lasts_s", "skipped_s"), [(171, 120), *at_night((600, 360))])
def test_vms_wait_for_a_repair(lasts_s, skipped_s):
    outcome, differences = compare(with_fault(FULL, FaultKind.HOST_CRASH, lasts_s, "h3"))
    assert differences == []
    assert outcome.availability.failover_s[0] > lasts_s
    assert outcome.services[0].lost_s > lasts_s
    assert outcome.skipped_s >= skipped_s


def test_a_protected_vm_loses_its_host():
    outcome, differences = compare(with_fault(PROTECTED, FaultKind.HOST_CRASH, target="h3"))
    assert differences == []
    assert outcome.skipped_s >= 120


def test_balancing_moves_vms_to_a_host_that_returns():
    request = with_fault(BALANCED, FaultKind.HOST_CRASH)
    outcome, differences = compare(replace(request, for_s=900.0))
    assert differences == []
    assert outcome.clusters[0].migrations.moves > 0
    assert outcome.skipped_s >= 300


#: Faults whose effect depends on each latency. An array sends its standby all changes that have
#: collected at once, so a skip cannot know how many latencies of that link to use up.
OF_CHANCE = (FaultKind.SLOW_LINK, FaultKind.LOSSY_LINK)


def rare_faults(per_hour, datacenter):
    """Return the usual kinds of faults, some of them long, about ``per_hour`` in all."""
    kinds = random_plan().kinds
    has_pair = any(array.standby for array in datacenter.arrays)
    after = Exponential(3600.0 * len(kinds) * len(datacenter.hosts) / 1.5 / per_hour)
    return FaultPlan(
        {
            kind: replace(its, after=after, lasts=its.lasts and LogNormal(60.0, 1.2))
            for kind, its in kinds.items()
            if not (has_pair and kind in OF_CHANCE)
        },
        heal_s=180.0,
    )


@pytest.mark.seeds(1)
@pytest.mark.parametrize(
    ("name", "minutes"),
    [("shop", 8), *at_night(("shop", 15), *((name, 60) for name in DATACENTERS))],
)
def test_random_faults(name, minutes, seed, is_listed):
    datacenter = described(DATACENTERS[name])
    faults = rare_faults(4 * 60 / minutes, datacenter)
    request = RunRequest(replace(datacenter, faults=faults), 60.0 * minutes)
    outcome, differences = compare(request.with_seed(seed))
    assert differences == []
    if is_listed:  # a slow link prevents every skip, and may last for most of a run
        assert outcome.skipped_s >= {8: 120, 15: 120, 60: 1800}[minutes]


@pytest.mark.parametrize(
    ("part", "kind", "found"),
    [
        ((ClientSilences, "skip"), FaultKind.REBOOT, "time lost by services"),
        ((Wires, "skip_delays"), FaultKind.SLOW_LINK, "heartbeat to the VRM failed"),
    ],
    ids=["silences", "latencies"],
)
def test_the_comparison_finds_a_part_that_misses_the_skip(part, kind, found, monkeypatch):
    monkeypatch.setattr(*part, lambda *_: None)
    _, differences = compare(with_fault(SHOP, kind, 40))
    assert any(found in each for each in differences)
