"""Figures of failovers cover VMs that wait for the end of a lease or of a delay."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.tools.chaos import runner
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import NO_CONTROL, Evidence, Judgement

PASS, FAIL, INCONCLUSIVE = Judgement.PASS, Judgement.FAIL, Judgement.INCONCLUSIVE

CLIENT = "clients: [{vms: [db], every: 1s}]"
LONG_LEASE = "storage: {lease: 60s}"
DELAY = "clusters: [{name: c, storage_fault: restart, storage_fault_delay: 30s}]"
CRASH = "{kind: host_crash, targets: h1, at: 2s, lasts: 17s}"
NO_STORAGE = "{kind: partition, targets: h1, planes: storage, at: 2s, lasts: %ds}"


def run(
    folder: Path,
    *lines: str,
    faults: str,
    expect: str,
    lasts_s: int = 20,
    db: str = "boot: 2s",
    orders: str = "",
) -> Evidence:
    datacenter = [
        "datacenter: lab",
        "hosts: [{name: 'h{}', count: 3, cores: 8, memory: 32GiB}]",
        f"vms: [{{name: db, vcpus: 1, memory: 2GiB, initial_host: h1, {db}}}]",
        *lines,
    ]
    (folder / "dc.yaml").write_text("\n".join(datacenter), encoding="utf-8")
    (folder / "case.yaml").write_text(
        f"{{question: 'Well?', datacenter: dc.yaml, settle: 3s, duration: {lasts_s}s, "
        f"faults: [{faults}], orders: [{orders}], expectations: [{expect}]}}",
        encoding="utf-8",
    )
    return carry_out(load(str(folder / "case.yaml")), control=NO_CONTROL)


def judgements(evidence: Evidence) -> list[Judgement]:
    return [each.judgement for each in evidence.verdict.findings]


def test_a_vm_that_is_down_counts_before_its_failover_begins(tmp_path: Path) -> None:
    expect = "given_up == 0, failovers == 0, rto_s <= 5s, rto_s <= 90s, detection_s <= 5s"
    evidence = run(tmp_path, LONG_LEASE, CLIENT, faults=CRASH, expect=expect)
    assert not evidence.run.recoveries
    assert judgements(evidence) == [FAIL, INCONCLUSIVE, FAIL, INCONCLUSIVE, FAIL]
    assert evidence.run.samples[-1].values["vms_waiting"] == 1


def test_a_vm_without_a_client_is_known_to_be_down(tmp_path: Path) -> None:
    evidence = run(tmp_path, LONG_LEASE, faults=CRASH, expect="given_up == 0")
    assert judgements(evidence) == [FAIL]
    assert evidence.run.lost_vms[0].down_s == pytest.approx(2, abs=0.1)
    assert evidence.run.samples[-1].values["vms_waiting"] == 1


@pytest.mark.parametrize(
    ("faults", "db", "expected"),
    [
        (CRASH, "ha: false", [PASS, PASS]),
        (
            "{kind: partition, targets: h1, planes: management, at: 2s, lasts: 17s}",
            "ha: true",
            [PASS, PASS],
        ),
        ("{kind: host_hang, targets: h1, at: 18s, lasts: 1500ms}", "ha: true", [PASS, PASS]),
        (
            "{kind: guest_hang, targets: db, at: 2s}",
            "on_guest_fault: failover",
            [FAIL, INCONCLUSIVE],
        ),
        ("{kind: guest_hang, targets: db, at: 2s}", "on_guest_fault: leave", [PASS, PASS]),
    ],
)
def test_only_vms_that_need_a_restart_count(
    faults: str, db: str, expected: list[Judgement], tmp_path: Path
) -> None:
    expect = "given_up == 0, failovers == 0"
    evidence = run(tmp_path, LONG_LEASE, CLIENT, faults=faults, expect=expect, db=db)
    assert judgements(evidence) == expected


@pytest.mark.parametrize(("cluster", "expected"), [(DELAY, FAIL), ("", PASS)])
def test_a_vm_without_storage_counts_if_it_is_to_restart(
    cluster: str, expected: Judgement, tmp_path: Path
) -> None:
    lasting = "{kind: partition, targets: h1, planes: storage, at: 2s}"
    evidence = run(tmp_path, cluster, faults=lasting, expect="given_up == 0")
    assert judgements(evidence) == [expected]


@pytest.mark.parametrize("more", ["", ", {kind: host_crash, targets: h1, at: 20s, lasts: 25s}"])
def test_the_recovery_time_begins_when_writes_block(more: str, tmp_path: Path) -> None:
    faults = NO_STORAGE % 45 + more
    evidence = run(tmp_path, DELAY, CLIENT, faults=faults, expect="given_up == 0", lasts_s=50)
    outcomes = evidence.run.outcomes
    assert judgements(evidence) == [PASS]
    assert -2.0 <= outcomes["rto_s"] - outcomes["longest_gap_s"] <= 3.0  # a request, a renewal


def test_an_outage_that_ends_during_the_delay_counts_beside_failovers(tmp_path: Path) -> None:
    faults = "{kind: host_crash, targets: h1, at: 1s, lasts: 5s}, "
    faults += "{kind: partition, targets: {host_of: db}, planes: storage, at: 20s, lasts: 25s}"
    evidence = run(tmp_path, DELAY, faults=faults, expect="rto_s <= 20s, rto_s <= 35s", lasts_s=52)
    assert evidence.run.outcomes["failovers"] == 1
    assert judgements(evidence) == [FAIL, PASS]


def test_an_outage_that_ends_during_the_delay_counts_without_any_failover(tmp_path: Path) -> None:
    expect = "rto_s <= 20s, rto_s <= 35s"
    evidence = run(tmp_path, DELAY, faults=NO_STORAGE % 25, expect=expect, lasts_s=35)
    assert evidence.run.outcomes["failovers"] == 0
    assert judgements(evidence) == [FAIL, PASS]


def test_the_wait_for_a_launch_grows_with_the_boots(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runner, "READY_S", 10.0)
    evidence = run(tmp_path, faults=CRASH, expect="given_up <= 1", db="boot: 30s")
    assert judgements(evidence) == [PASS]


CUT = "{kind: partition, targets: h1, peers: vrm, at: %ss}, "
GUEST = "{kind: guest_%s, targets: db, at: 10s}, "
LATE_CRASH = "{kind: host_crash, targets: h1, at: 35s}"
STOP_AND_START = "{at: 15s, do: vm stop db}, {at: %ss, do: vm start db --host h1}"
SNAPSHOT = "{at: 12s, do: vm snapshot create db s --memory}, "
SNAPSHOT += "{at: 25s, do: vm snapshot restore db s}"


@pytest.mark.parametrize(
    ("faults", "response", "order", "began_s"),
    [
        (CUT % 2 + GUEST % "crash", "failover", "", 10),
        (GUEST % "hang", "failover", "", 10),
        (GUEST % "hang", "failover", "{at: 15s, do: vm reboot db}", 35),
        (GUEST % "hang", "failover", "{at: 1s, do: vm reboot db}", 10),
        (GUEST % "hang", "failover", "{at: 60s, do: vm stop db}", 10),
        (GUEST % "hang", "restart", "", 10),
        (GUEST % "crash", "leave", "", 10),
        (GUEST % "crash", "restart", "{at: 1s, do: vm set db --on-guest-fault leave}", 10),
        (GUEST % "crash", "leave", "{at: 15s, do: vm set db --on-guest-fault restart}", 35),
        (
            CUT % 2 + GUEST % "crash",
            "failover",
            "{at: 1s, do: vm set db --on-guest-fault restart}",
            35,
        ),
        (CUT % 2 + GUEST % "crash", "restart", "", 35),
        (GUEST.replace("10s", "5s") % "hang" + GUEST % "crash", "restart", "", 35),
        (GUEST % "hang", "failover", SNAPSHOT, 10),
        (GUEST % "crash", "stop", "{at: 20s, do: vm start db --host h1}", 35),
        (CUT % 2 + GUEST % "crash", "stop", "", 10),
        (GUEST % "crash", "stop", "{at: 34s, do: vm start db --host h1}", 10),
        (GUEST % "hang", "leave", STOP_AND_START % 20, 35),
        (GUEST % "hang", "leave", STOP_AND_START % 34, 10),
    ],
    ids=[
        *("unreported", "undetected", "rebooted", "rebooted-before", "stopped-after"),
        *("not-booted-yet", "left", "left-by-order", "booted-later", "changed", "booted-by-host"),
        *("crashed-later", "restored-with-the-fault", "stopped-by-the-vrm", "not-stopped"),
        *("started-too-late", "stopped-and-started", "stopped-and-started-too-late"),
    ],
)
def test_a_failover_counts_from_a_fault_of_the_guest_that_lasted_until_its_host_died(
    tmp_path, *, faults, response, order, began_s
):
    db = f"boot: 2s, on_guest_fault: {response}"
    faults += LATE_CRASH
    evidence = run(tmp_path, faults=faults, expect="rto_s <= 20s", lasts_s=70, db=db, orders=order)
    (failover,) = evidence.run.recoveries
    assert failover.began_s == pytest.approx(began_s, abs=1.5)
    assert judgements(evidence) == [FAIL if began_s == 10 else PASS]


def test_a_stop_that_waits_for_a_migration_does_not_end_a_fault(tmp_path):
    slow = "clusters: [{name: c, migration: {stream: 10Mbit/s}}]"
    faults, order = GUEST % "crash" + LATE_CRASH, "{at: 9s, do: vm migrate db --to h2}"
    db, expect = "boot: 2s, on_guest_fault: stop", "rto_s <= 20s"
    evidence = run(tmp_path, slow, faults=faults, expect=expect, lasts_s=70, db=db, orders=order)
    assert evidence.run.recoveries[0].began_s == pytest.approx(10, abs=1.5)


def test_a_reboot_counts_although_the_vrm_has_no_answer_to_it(tmp_path):
    faults, order = GUEST % "hang" + CUT % 15.5 + LATE_CRASH, "{at: 15s, do: vm reboot db}"
    evidence = run(tmp_path, faults=faults, expect="rto_s <= 20s", lasts_s=70, orders=order)
    assert evidence.run.recoveries[0].began_s == pytest.approx(35, abs=1.5)


@pytest.mark.parametrize(
    ("orders", "began_s"),
    [
        ("", 55),
        ("{at: 30s, do: vm migrate db}", 10),
        ("{at: 15s, do: vm pause db}, {at: 45s, do: vm resume db}", 10),
        ("{at: 15s, do: vm hibernate db}, {at: 35s, do: vm start db}", 10),
    ],
    ids=["detected", "migrated", "paused", "hibernated"],
)
def test_a_hang_ends_only_once_its_host_has_detected_it(tmp_path, orders, began_s):
    faults = GUEST % "hang" + "{kind: host_crash, targets: {host_of: db}, at: 55s}"
    evidence = run(tmp_path, faults=faults, expect="rto_s <= 20s", lasts_s=90, orders=orders)
    assert evidence.run.recoveries[0].began_s == pytest.approx(began_s, abs=1.5)


SLOW = "{kind: slow_link, targets: h1, peers: gateway, latency: 100ms, at: 2s, lasts: 20s}, "


@pytest.mark.parametrize(
    ("client", "more"),
    [
        ("every: 60s", ""),
        ("every: 1s, time_limit: 40s", ""),
        ("every: 100ms", SLOW),
        ("every: 1s", "{kind: gateway_crash, at: 55s, lasts: 8s}, "),
    ],
    ids=["rare", "patient", "answer-on-its-way", "gateway-down-later"],
)
def test_no_client_hides_that_a_hang_lasted(tmp_path, client, more):
    clients, faults = f"clients: [{{vms: [db], {client}}}]", more + GUEST % "hang" + LATE_CRASH
    evidence = run(tmp_path, clients, faults=faults, expect="rto_s <= 20s", lasts_s=70)
    assert evidence.run.recoveries[0].began_s == pytest.approx(10, abs=1.5)
    assert judgements(evidence) == [FAIL]


@pytest.mark.parametrize("client", [CLIENT, ""], ids=["client", "no-client"])
def test_a_hang_during_the_boot_of_a_failover_counts_for_the_next_one(tmp_path, client):
    faults = "{kind: host_crash, targets: h1, at: 2s}, {kind: guest_hang, targets: db, at: 19s}, "
    faults += "{kind: host_crash, targets: {host_of: db}, at: 45s}"
    db = "boot: 15s, on_guest_fault: failover"
    evidence = run(tmp_path, client, faults=faults, expect="rto_s <= 30s", lasts_s=100, db=db)
    assert judgements(evidence) == [FAIL]


@pytest.mark.parametrize("client", [CLIENT, ""], ids=["client", "no-client"])
def test_a_fault_of_a_guest_counts_only_for_its_first_failover(tmp_path, client):
    faults = GUEST % "crash" + "{kind: host_crash, targets: {host_of: db}, at: 35s}"
    db = "boot: 2s, on_guest_fault: failover"
    evidence = run(tmp_path, client, faults=faults, expect="rto_s <= 20s", lasts_s=70, db=db)
    assert sorted(it.began_s for it in evidence.run.recoveries) == pytest.approx([10, 35], abs=1.5)
