"""Times for which hosts and the VRM were away, from recorded faults and from events."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.runtime.parties import VRM
from cluster.simulated.runs.changes import AddedFault, FollowedChoices
from cluster.simulated.runs.journal import Journal
from cluster.simulated.runs.run import run
from cluster.tools.live_replay.losses import HostEvent, Losses
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Manager
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.small_worlds import small_request

UNTIL_S = 500.0


def fault(kind: FaultKind, at_s: float, lasts_s: float, *targets: str) -> Fault:
    cut = LinkCut(peers=(VRM,)) if kind is FaultKind.PARTITION else None
    return Fault(kind, at_s, lasts_s, targets, cut)


def losses(events: list[tuple[float, str, str]], *faults: Fault) -> Losses:
    """Return the losses where hosts are silent after 3 heartbeats of 1 s."""
    facts = stored([disk_vm("web-01")])
    return Losses(facts, [HostEvent(*event) for event in events], faults, UNTIL_S)


def spans(found: Losses) -> list[tuple[str, tuple[str, ...], float, float]]:
    return [(each.kind.value, each.targets, each.at_s, each.ends_s) for each in found.faults]


def test_a_host_is_away_until_it_registers_again() -> None:
    """Two hosts lost their power together, and one of them took longer to start."""
    events = [
        (103.0, "host.disconnected", "a"),
        (103.1, "host.disconnected", "b"),
        (125.0, "host.registered", "b"),
        (131.0, "host.registered", "a"),
    ]
    found = losses(events, fault(FaultKind.HOST_CRASH, 100.0, 20.0, "a", "b"))
    assert spans(found) == [
        ("host_crash", ("a",), 100.0, 130.5),
        ("host_crash", ("b",), 100.0, 124.5),
    ]


def test_a_simulated_host_is_back_when_the_live_one_was() -> None:
    """An operator can start a VM there at once, as in the live datacenter."""
    hosts = ["cna-01", "cna-02", "cna-03"]
    events = [(40.0, "host.registered", host) for host in hosts]
    crashes = losses(events, fault(FaultKind.HOST_CRASH, 20.0, 10.0, *hosts)).faults
    journal = Journal()
    changes = [FollowedChoices(0.0, ()), *map(AddedFault, crashes)]
    run(small_request(for_s=60.0).with_changes(changes), journal=journal)
    back_s = [
        event.time_s
        for event in journal.last(1000)
        if event.facts.get("kind") == "host.registered" and event.time_s > 20.0
    ]
    assert len(back_s) == len(hosts)
    assert all(39.0 <= each <= 40.01 for each in back_s)


def test_a_death_without_a_fault_is_a_crash() -> None:
    events = [(103.0, "host.disconnected", "a"), (160.0, "host.registered", "a")]
    assert spans(losses(events)) == [("host_crash", ("a",), 100.0, 159.5)]


def test_a_host_that_never_returned_is_away_beyond_the_end() -> None:
    ((_, _, at_s, ends_s),) = spans(losses([(103.0, "host.disconnected", "a")]))
    assert (at_s, ends_s > UNTIL_S) == (100.0, True)


def test_a_silence_is_no_death() -> None:
    events = [(103.0, "host.disconnected", "a"), (110.0, "host.reconnected", "a")]
    found = losses(events)
    assert found.faults == []
    assert [*found.unexplained] == [
        "a missed heartbeats without a fault, first at 103.0 s; this can happen on a busy machine"
    ]
    cut = fault(FaultKind.PARTITION, 99.0, 10.0, "a")
    explained = losses(events, cut)
    assert (explained.faults, [*explained.unexplained]) == ([cut], [])


@pytest.mark.parametrize(
    ("later", "crashes"),
    [
        ([(121.0, "host.reconnected", "a")], []),
        ([(160.0, "host.registered", "a")], [(119.5, 159.5)]),
        ([], [(119.5, 119.5 + 2 * UNTIL_S)]),
        ([(115.0, "host.watchdog-reset", "a"), (160.0, "host.registered", "a")], []),
        ([(160.0, "host.registered", "a"), (160.2, "host.reboot", "a")], []),
        ([(160.0, "host.registered", "a"), (200.0, "host.reboot", "a")], [(119.5, 159.5)]),
        ([(115.0, "host.power-off", "a")], []),
    ],
)
def test_a_host_can_die_while_it_hangs(later, crashes):
    hang = fault(FaultKind.HOST_HANG, 100.0, 20.0, "a")
    found = losses([(103.0, "host.disconnected", "a"), *later], hang)
    assert spans(found)[1:] == [("host_crash", ("a",), *span) for span in crashes]


@pytest.mark.parametrize(("ends_s", "crashes"), [(UNTIL_S - 4, 1), (UNTIL_S - 2, 0)])
def test_a_host_whose_last_fault_has_only_just_ended_is_not_dead(ends_s, crashes):
    hang = fault(FaultKind.HOST_HANG, 100.0, 20.0, "a")
    cut = fault(FaultKind.PARTITION, 110.0, ends_s - 110.0, "a")
    assert len(losses([(103.0, "host.disconnected", "a")], hang, cut).faults) == 2 + crashes


def test_a_crash_during_a_hang_is_not_repeated_twice():
    events = [(103.0, "host.disconnected", "a"), (160.0, "host.registered", "a")]
    faults = (
        fault(FaultKind.HOST_HANG, 100.0, 20.0, "a"),
        fault(FaultKind.HOST_CRASH, 110.0, 30.0, "a"),
    )
    assert len(losses(events, *faults).faults) == 2


def test_a_lost_node_is_the_crash_of_each_of_its_hosts() -> None:
    events = [(103.0, "host.disconnected", "a"), (103.5, "host.disconnected", "b")]
    found = losses(events, fault(FaultKind.NODE_LOSS, 100.0, 50.0, "a"))
    assert [(kind, targets) for kind, targets, *_ in spans(found)] == [
        ("host_crash", ("a",)),
        ("host_crash", ("b",)),
    ]


def test_the_vrm_is_away_until_its_restart() -> None:
    crash = fault(FaultKind.VRM_CRASH, 100.0, 5.0, VRM)
    events = [(109.0, "vrm.restarted", ""), (300.0, "vrm.restarted", "")]
    assert spans(losses(events, crash)) == [
        ("vrm_crash", (VRM,), 100.0, 109.0),
        ("vrm_crash", (VRM,), 297.0, 300.0),
    ]


def test_boots_lost_quorums_and_management_outages_extend_no_crash() -> None:
    facts = stored([disk_vm("web-01")])
    facts = facts.with_hosts(replace(host, boot_s=120.0) for host in facts.hosts)
    facts = replace(facts, manager=Manager(needed_for_ha=False))
    a, b, *_ = (host.name for host in facts.hosts)
    events = [
        HostEvent(103.0, "host.disconnected", a),
        HostEvent(106.0, "host.disconnected", b),
        HostEvent(108.0, "host.no-quorum", b),
        HostEvent(241.0, "host.registered", a),
        HostEvent(290.0, "host.registered", b),
        HostEvent(400.0, "vrm.restarted", ""),
    ]
    faults = fault(FaultKind.VRM_CRASH, 5.0, 9.0, VRM), fault(FaultKind.HOST_CRASH, 100.0, 20.0, a)
    found = Losses(facts, events, faults, UNTIL_S)
    assert spans(found) == [
        ("vrm_crash", (VRM,), 5.0, 14.0),
        ("host_crash", (a,), 100.0, 120.5),
        ("vrm_crash", (VRM,), 397.0, 400.0),
    ]
    assert len([*found.unexplained]) == 1
