"""A failover counts from the loss of its VM, whichever time limit ends first."""

from __future__ import annotations

from typing import Any

import pytest

from cluster import Datacenter

LIMITS = {
    "default": {},
    "late-vrm": {"heartbeat": {"misses": 15}},
    "early-array": {"storage": {"renewal": "1s"}},
}

#: Kind, target and options of a fault, and the cause of its failover.
LOSSES = {
    "crash": ("host_crash", "h1", {}, "dead"),
    "hang": ("host_hang", "h1", {}, "dead"),
    "no-storage": ("partition", "h1", {"planes": "storage"}, "storage-less"),
    "isolation": ("partition", "h1", {"planes": "management"}, "isolated"),
    "guest-hang": ("guest_hang", "a", {}, "guest-fault"),
}


def source(limits: str, durability: str) -> dict[str, Any]:
    vm = {"name": "a", "vcpus": 1, "memory": "1GiB", "boot": 3, "initial_host": "h1"}
    return {
        "datacenter": "small",
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "64GiB"}],
        "vms": [vm | {"on_guest_fault": "failover"}],
        "clients": [{"vms": "a", "every": "500ms", "durability": durability}],
        "clusters": [{"name": "main", "storage_fault": "restart", "isolation_response": "stop"}],
        **LIMITS[limits],
    }


@pytest.mark.parametrize("limits", LIMITS)
@pytest.mark.parametrize("loss", LOSSES)
def test_a_failover_begins_with_the_last_answer(loss: str, limits: str) -> None:
    kind, target, options, cause = LOSSES[loss]
    # Without storage, only requests that write to the disk block at once.
    with Datacenter.simulate(source(limits, "disk" if loss == "no-storage" else "ram")) as dc:
        dc.run(5.3)
        dc.fault(kind, target, **options)
        dc.run(45)
        (failover,) = dc.failovers

    assert failover.cause == cause
    # It may begin a little early, but later only by the interval of the client.
    early_s = 3.0 if loss == "no-storage" else 2.0  # the last renewal dates a loss of storage
    assert -early_s <= failover.last_seen_s - failover.last_answer_s <= 0.6


@pytest.mark.parametrize("kind", ["guest_crash", "guest_hang"])
@pytest.mark.parametrize(
    ("absence", "target", "options"),
    [("partition", "h1", {"peers": "vrm"}), ("vrm_crash", "vrm", {}), ("vrm_hang", "vrm", {})],
    ids=["cut", "vrm-crash", "vrm-hang"],
)
def test_a_late_report_does_not_shorten_the_failover_of_a_guest(kind, absence, target, options):
    with Datacenter.simulate(source("default", "ram")) as dc:
        dc.run(5.3)
        dc.fault(absence, target, duration=60, **options)
        returns_s = dc.now + 60
        dc.run(10)
        dc.fault(kind, "a")
        faulted_s = dc.now
        dc.run(90)
        (failover,) = dc.failovers

    assert failover.cause == "guest-fault"
    assert failover.detected_s >= returns_s - 1.0
    assert failover.last_seen_s == pytest.approx(faulted_s, abs=1.0)


@pytest.mark.parametrize("then", ["crash", "migration", "pause"])
def test_the_failover_of_a_guest_counts_from_its_hang_whatever_follows(then):
    with Datacenter.simulate(source("default", "ram")) as dc:
        dc.run(5.3)
        dc.fault("guest_hang", "a")
        faulted_s = dc.now
        dc.run(20)
        if then == "crash":
            dc.fault("guest_crash", "a")
        elif then == "migration":
            dc.vms["a"].migrate("h2")
        else:
            dc.vms["a"].pause()
            dc.run(40)
            dc.vms["a"].resume()
        dc.run(50)
        (failover,) = dc.failovers

    assert failover.cause == "guest-fault"
    assert failover.last_seen_s == pytest.approx(faulted_s, abs=1.0)
