"""Properties of every plan, on clusters of any kind."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.policy.balancing import balance
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.returns import COMPELLING
from fusion.policy.balancing.state import ClusterState, Move, Plan, Reason, WaitingVm
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    Criterion,
    PowerSettings,
    Rule,
    RuleKind,
    Strength,
)
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm, applied

STATES = ["open", "open", "open", "closed", "standby", "off"]
GROUPS = ["web", "db", "app"]


@st.composite
def rules(draw: st.DrawFn, hosts: int) -> list[Rule]:
    found = []
    for number in range(draw(st.integers(0, 3))):
        kind = draw(st.sampled_from(list(RuleKind)))
        strengths = list(Strength) if kind is RuleKind.HOSTS else [Strength.MUST, Strength.SHOULD]
        names = draw(st.lists(st.integers(1, hosts + 1), min_size=1, max_size=3))
        found.append(
            Rule(
                f"rule-{number}",
                kind,
                (f"{draw(st.sampled_from(GROUPS))}-*",),
                tuple(f"cna-{name}" for name in names) if kind is RuleKind.HOSTS else (),
                draw(st.sampled_from(strengths)),
            )
        )
    return found


@st.composite
def clusters(draw: st.DrawFn) -> ClusterState:
    hosts = [
        Host(draw(st.sampled_from([8, 16])), 64, draw(st.sampled_from(STATES)))
        for _ in range(draw(st.integers(0, 6)))
    ]
    places = [row for row, host in enumerate(hosts) if host.state in ("open", "closed")]
    free = [host.memory for host in hosts]
    vms = []
    for number in range(draw(st.integers(0, 16)) if places else 0):
        host, memory = draw(st.sampled_from(places)), draw(st.sampled_from([2, 4, 8, 16]))
        if free[host] < memory:
            continue
        free[host] -= memory
        vms.append(
            Vm(
                host,
                draw(st.floats(0, 4)),
                memory,
                draw(st.sampled_from([1, 2, 12])),
                movable=draw(st.integers(0, 5)) > 0,
                former=draw(st.integers(-1, len(hosts) - 1)),
                name=f"{draw(st.sampled_from(GROUPS))}-{number}",
            )
        )
    levels = st.sampled_from([0, 1, 3, 5, 7, 9])
    chosen = {
        "balancing": BalancingSettings(
            draw(st.sampled_from([Automation.AUTOMATIC, Automation.AUTOMATIC, Automation.OFF])),
            draw(st.sampled_from(list(Criterion))),
            selection=draw(st.sampled_from(["minimum-migration-time", "random"])),
        ),
        "power": PowerSettings(
            draw(st.sampled_from([Automation.AUTOMATIC, Automation.OFF])),
            least_hosts=draw(st.integers(1, 3)),
        ),
        "level": draw(levels),
        "power_level": draw(levels),
        "packs": draw(st.booleans()),
        "moves": draw(st.sampled_from([3, 40])),
        "spares": draw(st.integers(0, 3)),
        "waiting": tuple(
            WaitingVm(size * GIB) for size in draw(st.lists(st.integers(1, 60), max_size=3))
        )
        if draw(st.integers(0, 4)) == 0
        else (),
    }
    return Scene(hosts, vms, draw(rules(len(hosts))), chosen).state()


def steps(state: ClusterState, found: Plan) -> Iterator[tuple[Move, ClusterState]]:
    """Yield each move with the state before it."""
    for move in found.moves:
        yield move, state
        state = applied(state, Plan((move,)))


def broken(state: ClusterState) -> set[tuple[int, int]]:
    """Return the VMs that break a "must" rule, with the rule."""
    return {
        (vm, rule)
        for vm, rules in enumerate(state.vms.rules)
        for rule in rules
        if state.tenancy.rules[rule].strength.strict
        and state.tenancy.broken((rule,), int(state.vms.host[vm]), int(state.vms.host[vm]))
    }


@given(clusters())
def test_a_plan_can_be_carried_out(state: ClusterState) -> None:
    found = plan(state)
    assert len(found.moves) <= state.moves
    assert found.why
    assert len({move.vm for move in found.moves}) == len(found.moves)
    for move, before in steps(state, found):
        vms, hosts = before.vms, before.hosts
        there = vms.host == move.destination
        used = vms.memory_bytes[there].sum() + vms.memory_bytes[move.vm]
        assert used <= hosts.memory_bytes[move.destination]
        assert vms.movable[move.vm]
        assert hosts.on[move.source]
        assert hosts.on[move.destination]
        assert hosts.open[move.destination]
        assert vms.vcpus[move.vm] <= hosts.cores[move.destination]
        if move.reason not in COMPELLING:
            assert move.destination not in vms.former[move.vm]
        if move.reason in (Reason.BALANCE, Reason.OVERLOAD):
            assert move.gain_s > move.cost_s


@given(clusters())
def test_no_plan_breaks_a_must_rule(state: ClusterState) -> None:
    assert broken(applied(state, plan(state))) <= broken(state)


def test_a_planner_that_ignores_rules_is_found_out(monkeypatch: pytest.MonkeyPatch) -> None:
    apart = Rule("spread", RuleKind.APART, ("db-*",))
    state = Scene(
        [Host(), Host()], [Vm(1, 1, name="db-1"), Vm(0, 6, name="db-2"), Vm(0, 4, 60)], [apart]
    ).state()
    assert not broken(applied(state, plan(state)))
    monkeypatch.setattr(Draft, "lawful", lambda self, unit, **_: np.ones(2, dtype=np.bool_))
    monkeypatch.setattr(balance, "_apart", lambda draft, rows: [])
    assert broken(applied(state, plan(state)))


@given(clusters())
def test_nothing_is_left_for_a_second_plan(state: ClusterState) -> None:
    found = plan(state)
    chance = state.balancing.selection == "random"
    ruled = any(move.reason is Reason.RULE for move in found.moves)  # such VMs may move again
    if len(found.moves) < state.moves and not (found.switches or chance or ruled):
        assert plan(applied(state, found)).moves == ()


@given(clusters())
def test_the_same_state_gives_the_same_plan(state: ClusterState) -> None:
    assert plan(state) == plan(state)


@given(clusters())
def test_switches_respect_their_limits(state: ClusterState) -> None:
    found = plan(state)
    off = [switch.host for switch in found.switches if not switch.on]
    after = applied(state, found)
    assert len(off) <= state.spares
    if off:
        assert (after.hosts.on & after.hosts.open).sum() >= state.power.least_hosts
    assert all(state.hosts.standby[switch.host] for switch in found.switches if switch.on)
    assert not np.isin(after.vms.host, off).any()
