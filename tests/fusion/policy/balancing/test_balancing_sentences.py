"""Reasons of recommendations, as operators read them."""

from __future__ import annotations

import pytest

from fusion.policy.balancing.loads import loads_of
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.sentences import why_moved, why_switched
from fusion.policy.balancing.state import WaitingVm
from fusion.settings.balancing import Automation, PowerSettings
from tests.support.placement.balancing_states import GIB, Host, Scene, Vm

IDLE = {"power": PowerSettings(Automation.AUTOMATIC), "spares": 1}


@pytest.mark.parametrize(
    ("scene", "causes"),
    [
        (
            Scene([Host(), Host()], [Vm(0, 4), Vm(0, 4)]),
            ["cna-1 is at 50 %, cna-2 at 0 %"],
        ),
        # The load is that before the plan, also for later moves off the same host.
        (Scene([Host(), Host()], [Vm(0, 4)] * 4), ["cna-1 is overloaded at 100 %"] * 2),
        # Both hosts are full, so that one VM has to leave first.
        (
            Scene(
                [Host(memory=32), Host(memory=32)],
                [Vm(0, 8, 16), Vm(0, 6, 8), Vm(1, 0.5, 24), Vm(1, 0.5, 8)],
            ),
            [
                "swapped with VM vm-2, which has higher demand",
                "cna-1 is at 91 %, cna-2 at 3 %",
            ],
        ),
        (Scene([Host(), Host()], [Vm(0, 1), Vm(1, 1)], settings=IDLE), ["cna-2 is not needed"]),
    ],
)
def test_every_move_has_a_reason(scene: Scene, causes: list[str]) -> None:
    state = scene.state()
    found, cpu = plan(state), loads_of(state).cpu
    why = [why_moved(state, found, move, cpu) for move in found.moves]
    assert [each.partition(": ")[2] for each in why] == causes


def test_a_host_for_lost_vms_is_not_explained_by_loads() -> None:
    hosts = [Host(memory=16), Host(memory=32, state="standby")]
    waiting = {"waiting": (WaitingVm(20 * GIB),)}
    state = Scene(hosts, [Vm(0, 1.6, memory=14)], settings=waiting).state()
    (switch,) = plan(state).switches
    assert (
        why_switched(state, switch)
        == "power on host cna-2: VMs waiting for failover need its memory"
    )
