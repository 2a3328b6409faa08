"""Majorities whose members, each on a host of its own name, do not all reach each other."""

import math

import pytest

from fusion.availability.services.states import ServiceState
from fusion.availability.services.tracker import ServiceTracker
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import BandwidthLimit, Direction, LinkCut, LinkImpairment
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import Lanes
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec


def fault(targets, peers, effect=LinkCut, **keys):
    return Fault(FaultKind.PARTITION, 0, 0, tuple(targets), effect(peers=tuple(peers), **keys))


def course(faults_at, members="abc", silent_from=None, takeover_s=2):
    """Return the instants at which the service changes, each with its state and its leader."""
    least = len(members) // 2 + 1
    group = ServiceGroup(GroupKind.MAJORITY, "*", tuple(members), least, takeover_s=takeover_s)
    tracker = ServiceTracker([ServiceSpec("store", (group,))])
    for at_s, faults in faults_at.items():
        tracker.links.note(at_s, (Lanes(faults), {vm: vm for vm in members}))
    silences = {(vm, ""): [(at_s, math.inf)] for vm, at_s in (silent_from or {}).items()}
    states = tracker.changes({"store": ServiceState(has_answered=True)}, silences, 0, 100)["store"]
    assert [ServiceState.from_json(each.to_json(), 0) for each in states] == states
    return [(each.at_s, each.state, *each.leaders) for each in states[1:]]


ELECTION = [(10, "down", "a"), (12, "up", "b")]
UNKNOWN = [(10, "unknown", "a"), (50, "up", "a")]


@pytest.mark.parametrize(
    ("effect", "keys", "expected"),
    [
        (LinkCut, {}, ELECTION),
        (LinkCut, {"direction": Direction.IN}, ELECTION),
        (LinkImpairment, {"loss": 1}, ELECTION),
        (LinkImpairment, {"loss": 0.99}, UNKNOWN),
        (LinkImpairment, {"loss": 0.22}, UNKNOWN),
        (LinkImpairment, {"loss": 0.21}, []),
        (LinkImpairment, {"latency_s": 0.4, "jitter_s": 0.1}, UNKNOWN),
        (LinkImpairment, {"latency_s": 0.499}, []),
        (BandwidthLimit, {"bandwidth_bps": 64_000}, []),
    ],
)
def test_the_links_of_the_leader(effect, keys, expected):
    assert course({10: [fault("a", "bc", effect, **keys)], 50: []}) == expected


def test_a_leader_stays_if_the_cut_is_shorter_than_the_takeover():
    assert course({10: [fault("a", "bc")], 11: []}) == [(10, "down", "a"), (11, "up", "a")]


def test_the_takeover_counts_from_the_loss_that_ends_the_quorum():
    assert course({5: [fault("a", "b")], 10: [fault("a", "bc")]}) == ELECTION
    assert course({5: [fault("a", "cd")]}, "abcde", silent_from={"e": 10}) == ELECTION


def test_a_member_that_all_reach_leads_those_that_reach_only_it():
    assert course({10: [fault("acde", "acde")]}, "abcde") == ELECTION


def test_a_silent_member_has_no_vote():
    assert course({10: [fault("a", "b")]}, silent_from={"c": 20}) == [(20, "down", "a")]


def test_a_poor_link_matters_once_the_quorum_needs_it():
    poor = {10: [fault("a", "b", LinkImpairment, loss=0.3)]}
    assert course(poor, silent_from={"c": 20}, takeover_s=0) == [(20, "unknown", "")]


@pytest.mark.parametrize(("with_leader", "state"), [(24, "up"), (25, "down")])
def test_fifty_members(with_leader, state):
    members = [f"m{number}" for number in range(50)]
    changes = course({10: [fault(members[:with_leader], members[with_leader:])]}, members)
    assert changes[-1][1] == state
