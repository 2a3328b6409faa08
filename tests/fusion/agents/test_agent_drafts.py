"""Drafts of plans for agents: what is possible, and the effect of each choice."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.agents.clusters import draft_of
from fusion.agents.columns import HOST_COLUMNS, VM_COLUMNS
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.state import Reason
from fusion.settings.balancing import Rule, RuleKind, Strength
from tests.support.placement.balancing_states import Host, Scene, Vm, random_scene

MUST = Strength.MUST
RULES = (
    Rule("apart", RuleKind.APART, ("vm-1", "vm-2", "vm-3"), strength=MUST),
    Rule("pair", RuleKind.TOGETHER, ("vm-4", "vm-5"), strength=MUST),
    Rule("licence", RuleKind.HOSTS, ("vm-6", "vm-7"), ("cna-1", "cna-2"), MUST),
    Rule("elsewhere", RuleKind.HOSTS, ("vm-8",), ("cna-1",), Strength.MUST_NOT),
)


@given(st.integers(0, 10_000))
def test_hosts_for_a_vm_are_those_of_the_planner(seed: int) -> None:
    scene = replace(random_scene(seed), rules=RULES)
    for vm in scene.vms[8:10]:
        vm.allowed = (0,)
    draw, state = np.random.default_rng(seed), scene.state()
    planner, draft = Draft(state), draft_of(state)
    for _ in range(20):
        vm = int(draw.integers(len(scene.vms)))
        unit, found = draft.unit(vm), draft.hosts_for(vm)
        takers = planner.takers(unit, returning=True, yielding=True) & planner.can_leave(unit)
        assert found.tolist() == takers.tolist()
        if found.any():
            host = int(draw.choice(np.flatnonzero(found)))
            assert draft.choose(vm, host)
            planner.move(unit, host, Reason.BALANCE)
            assert draft.host.tolist() == planner.host.tolist()


def test_vms_that_must_share_a_host_move_together() -> None:
    vms = [Vm(0, 1.0, name="app-1"), Vm(0, 1.0, name="web-1"), Vm(0, 1.0, name="app-2")]
    pair = Rule("pair", RuleKind.TOGETHER, ("app-*",), strength=MUST)
    draft = draft_of(Scene([Host()] * 2, vms, [pair]).state())

    assert draft.choose(2, 1)

    assert draft.moves == {0: 1, 2: 1}
    assert draft.host.tolist() == [1, 0, 1]


def test_hosts_are_switched_off_when_they_are_empty_and_not_needed() -> None:
    scene = Scene([Host()] * 4, [Vm(0, 1.0), Vm(1, 1.0)], settings={"spares": 2})
    draft = draft_of(scene.state())

    assert not draft.choose(draft.switch_off, 0)
    assert draft.choose(0, 1)
    assert draft.choose(draft.switch_off, 0)
    assert not draft.choose(1, 0)
    assert draft.choose(draft.switch_off, 2)
    assert not draft.choose(draft.switch_off, 3)  # the cluster keeps two
    assert draft.switches == {0: False, 2: False}


@pytest.mark.parametrize(("boot_s", "possible"), [(0.0, True), (180.0, False)])
def test_hosts_that_boot_at_once_take_vms(boot_s: float, possible: bool) -> None:
    scene = Scene([Host(), Host(state="standby", boot_s=boot_s)], [Vm(0, 1.0)])
    draft = draft_of(scene.state())

    assert not draft.choose(0, 1)
    assert draft.choose(draft.switch_on, 1)
    assert not draft.choose(draft.switch_on, 1)
    assert draft.choose(0, 1) is possible


def test_rows_have_the_effect_of_choices() -> None:
    hosts = [Host(cores=16, memory=64), Host(cores=8, memory=64)]
    draft = draft_of(Scene(hosts, [Vm(0, 2.0, memory=16, vcpus=4)]).state())
    draft.choose(0, 1)
    after = draft.view()

    assert HOST_COLUMNS == ("on", "booting", "demand", "expected", "memory", "size")
    assert after["hosts"].tolist() == [[1, 0, 0, 0, 0, 1], [1, 0, 0.25, 0.25, 0.25, 0.5]]
    assert VM_COLUMNS == ("placed", "migrates", "size", "expected", "demand", "memory")
    assert after["vms"].tolist() == [[1, 0, 0.25, 0.125, 0.125, 0.25]]


def test_masks_have_all_that_is_possible() -> None:
    scene = Scene([Host(), Host(state="standby"), Host()], [Vm(0, 1.0), Vm(0, 1.0, movable=False)])
    draft = draft_of(scene.state())

    assert draft.masks().tolist() == [True, False, True, True, True, True, True, True]
    assert draft.choose(0, 2)
    assert draft.masks()[:2].tolist() == [False, False]
