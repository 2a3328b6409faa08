"""Agents as policies: they see and choose what they did in steps, within the limits of the VRM."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.agents import ConsolidationAgent, PlacementAgent, PowerManagementAgent
from fusion.agents.policies import numbers
from fusion.policy.balancing.agents import PlanningAgent
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import Plan, Reason, WaitingVm
from fusion.policy.placement import NORMAL, POLICIES, HostsSnapshot, PlacementRequest
from fusion.policy.supervised import Supervised
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    PowerSettings,
    Rule,
    RuleKind,
)
from fusion.spec import Placement
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm, applied

REQUEST = PlacementRequest("vm", "c", 1, 4 * GIB, 1000.0, 0.0)
ON_BOTH = {"power": PowerSettings(Automation.AUTOMATIC)}


def hosts(free_gib: list[int]) -> HostsSnapshot:
    count = len(free_gib)
    return HostsSnapshot(
        names=tuple(f"h{row}" for row in range(count)),
        clusters=("c",),
        cluster=np.zeros(count, dtype=np.int64),
        state=np.full(count, NORMAL, dtype=np.int8),
        cores=np.full(count, 8),
        memory_bytes=np.full(count, 64 * GIB),
        memory_committed_bytes=np.array([(64 - free) * GIB for free in free_gib]),
        cpu_mhz=np.full(count, 16_000.0),
        cpu_committed_mhz=np.zeros(count),
        cpu_reserved_mhz=np.zeros(count),
        cpu_demand_mhz=np.zeros(count),
    )


class Placing(PlacementAgent):
    def __init__(self, answer: Callable[[Any, Any], Any]) -> None:
        self.choose = answer  # type: ignore[method-assign]


class Planning(ConsolidationAgent):
    """Chooses what ``answers`` has, then waits."""

    def __init__(self, *answers: Any) -> None:
        self._answers = iter(answers)

    def choose(self, observation: Any, mask: Any) -> Any:
        return next(self._answers, (len(observation["vms"]), 0))


def planned(scene: Scene, agent: ConsolidationAgent) -> Plan:
    return plan(scene.state(), agent=PlanningAgent("mine.py:Agent", agent, str))


def test_an_agent_chooses_among_the_hosts_of_the_mask() -> None:
    fullest = Placing(lambda seen, mask: np.where(mask[:-1], seen["hosts"][:, 4], -1).argmax())
    assert fullest.place(REQUEST, hosts([20, 3, 5, 40])).host == "h2"


def test_an_agent_can_only_refuse_where_no_host_fits() -> None:
    refuses = Placing(lambda _, mask: len(mask) - 1)
    supervised = Supervised("mine.py:Agent", refuses, str, built_in=POLICIES[Placement.BALANCE])
    failures = list[str]()
    supervised.report = failures.append
    assert "2 lack memory" in supervised.place(REQUEST, hosts([3, 2])).why
    assert failures == [""]
    assert supervised.place(REQUEST, hosts([3, 20])).host == "h1"
    assert (
        failures[1]
        == "policy mine.py:Agent failed: no host was chosen for VM vm, although some have room"
    )


@pytest.mark.parametrize("action", [1, 1.0, np.int64(1), np.array([1]), np.array([[1]])])
def test_actions_have_any_numeric_form(action: Any) -> None:
    assert numbers(action, 1) == [1]


@pytest.mark.parametrize("action", [None, "1", 1.5, np.nan, np.inf, [1, 2], [], {}, [[1], [2, 3]]])
def test_other_actions_are_refused(action: Any) -> None:
    with pytest.raises((TypeError, ValueError)):
        numbers(action, 1)


SCENE = Scene([Host(), Host(), Host(state="standby")], [Vm(0, 2.0), Vm(0, 1.0), Vm(1, 1.0)])


def test_choices_become_recommendations() -> None:
    scene = Scene(SCENE.hosts, SCENE.vms, settings=ON_BOTH)
    found = planned(scene, Planning((2, 0), (5, 1)))  # 5 switches off
    assert [(move.vm, move.destination, move.reason) for move in found.moves] == [
        (2, 0, Reason.AGENT)
    ]
    (switch,) = found.switches
    assert (switch.host, switch.on, switch.after) == (1, False, (0,))
    assert (
        found.why
        == "1 move chosen by the trained agent, 1 host to power on or off, chosen by the trained "
        "agent"
    )


def test_hosts_are_switched_only_where_power_management_is_on() -> None:
    assert planned(SCENE, Planning((4, 2), (2, 0), (5, 1))).switches == ()


class Switching(PowerManagementAgent):
    """Switches hosts, then waits."""

    def __init__(self, *hosts: Any) -> None:
        self._hosts, self.seen = iter(hosts), list[Any]()

    def choose(self, observation: Any, mask: Any) -> Any:
        self.seen.append((observation["time"].round(2).tolist(), mask.tolist()))
        return next(self._hosts, len(observation["hosts"]))


def test_a_host_is_emptied_before_it_is_switched_off() -> None:
    hosts = [*SCENE.hosts, *[Host(state="off")] * 17]  # two choices are a tenth of them
    scene = Scene(hosts, SCENE.vms, settings=ON_BOTH | {"day_s": 21_600.0})
    agent = Switching(0, 2, 1)
    found = planned(scene, agent)
    assert [(move.vm, move.destination) for move in found.moves] == [(0, 1), (1, 1)]
    assert [(each.host, each.on, each.after) for each in found.switches] == [
        (0, False, (0, 1)),
        (2, True, ()),
    ]
    none = [False] * 17
    assert agent.seen[0] == ([1.0, 0.0], [True, True, True, *none, True])
    assert agent.seen[1:] == [([1.0, 0.0], [False, False, True, *none, True])]


def test_the_planner_balances_for_an_agent_that_only_switches() -> None:
    found = planned(CROWDED, Switching(0))
    assert found.moves == plan(CROWDED.state()).moves
    found = planned(Scene(CROWDED.hosts, CROWDED.vms, settings=ON_BOTH), Switching("all"))
    assert found.failure.startswith("policy mine.py:Agent failed: ")
    assert found.moves == plan(CROWDED.state()).moves


def test_an_agent_that_waits_is_no_failure() -> None:
    found = planned(SCENE, Planning())
    assert (found.moves, found.why, found.failure) == (
        (),
        "mine.py:Agent chose not to move anything",
        "",
    )


CROWDED = Scene([Host(cores=4), Host(cores=4)], [Vm(0, 1.5), Vm(0, 1.5), Vm(0, 1.5)])


@pytest.mark.parametrize("answer", [None, (99, 0), (0, 99), (-1, 0), "x", (0.5, 1), 3])
def test_the_planner_decides_where_an_agent_fails(answer: Any) -> None:
    without = plan(CROWDED.state())
    found = planned(CROWDED, Planning((0, 1), answer))
    assert found.moves == without.moves != ()
    assert found.failure.startswith("policy mine.py:Agent failed: ")
    assert found.why == f"{found.failure}; planned without it: {without.why}"
    assert not found.failed


def test_lost_vms_and_violated_rules_come_before_the_agent() -> None:
    asks_nobody = Planning(None)
    waiting = Scene(SCENE.hosts, SCENE.vms, settings={"waiting": (WaitingVm(GIB),)})
    assert planned(waiting, asks_nobody).failure == ""
    apart = Rule("apart", RuleKind.APART, ("vm-1", "vm-2"))
    found = planned(Scene(SCENE.hosts, SCENE.vms, [apart]), asks_nobody)
    assert {move.reason for move in found.moves} == {Reason.RULE}
    assert found.failure == ""


def test_an_agent_gets_no_vm_that_is_exempt() -> None:
    seen = list[Any]()

    class Looks(ConsolidationAgent):
        def choose(self, observation: Any, mask: Any) -> Any:
            seen.append(mask[:3].tolist())
            return 3, 0

    vms = [Vm(0, 1.0), Vm(0, 1.0, movable=False), Vm(1, 1.0)]
    planned(Scene(SCENE.hosts, vms, settings={"balancing": BalancingSettings()} | ON_BOTH), Looks())
    assert seen == [[True, False, True]]


@given(st.integers(0, 2**32 - 1), st.lists(st.integers(0, 2), min_size=1, max_size=12))
def test_no_choice_overfills_a_host_or_breaks_a_rule(seed: int, places: list[int]) -> None:
    random = np.random.default_rng(seed)

    class Random(ConsolidationAgent):
        def choose(self, observation: Any, mask: Any) -> Any:
            return random.integers(len(places) + 3), random.integers(4)

    rule = Rule("apart", RuleKind.APART, ("vm-1", "vm-2"))
    scene = Scene(
        [Host(memory=16), Host(memory=16), Host(memory=16), Host(state="standby")],
        [Vm(place, 1.0, memory=2) for place in places],
        [rule],
        settings=ON_BOTH,
    )
    state = scene.state()
    after = applied(state, planned(scene, Random()))
    held = np.bincount(after.vms.host, minlength=4)
    assert (held <= np.maximum(np.bincount(places, minlength=4), 16 // 2)).all()  # or was overfull
    assert len(places) < 2 or after.vms.host[0] != after.vms.host[1]
    assert not held[~after.hosts.on].any()
