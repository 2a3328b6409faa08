"""Guests that overwrite blocks: no late write undoes a later one."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import Any

import pytest

from cluster.roles.storage.write_order import WriteOrder
from cluster.runtime.network import Plane
from cluster.simulated.invariants import Violation, Watch
from cluster.simulated.world.world import SimulatedWorld
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import Datacenter, Durability
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.protected_datacenter import Protected, protected_datacenter

Bug = Callable[[], AbstractContextManager[None]]


def overwriting(settings: PairSettings | None) -> Datacenter:
    """Return a datacenter whose client overwrites one block, fifty times a second."""
    plain = protected_datacenter(settings, hosts=3, durability=Durability.DISK)
    (client,) = plain.clients
    return replace(plain, clients=(replace(client, overwrites=True),))


def applies_late_writes() -> AbstractContextManager[None]:
    """An array applies writes in the order in which they arrive."""

    def apply(_: WriteOrder, write: Any, order: int, act: Callable[[Any], None]) -> None:
        act(write)

    return replaced(WriteOrder, "apply", lambda _: apply)


def repeat_writes(site: Protected) -> None:
    """Have messages of the VM's host arrive twice, the second time after later ones."""
    wires, (vm,) = site.world.wires, site.world.vrm.facts.vms()
    link = vm.host, "san-1", Plane.STORAGE
    usual = wires.quality(*link)
    wires.shape(*link, replace(usual, jitter_s=0.2, duplication=1.0))
    site.run_for(3.0)
    wires.shape(*link, usual)
    site.run_for(2.0)


@pytest.mark.planted
@pytest.mark.parametrize("settings", [None, PairSettings()], ids=["alone", "protected"])
@pytest.mark.parametrize(("bug", "sound"), [(nullcontext, True), (applies_late_writes, False)])
def test_a_late_write_undoes_nothing(settings: PairSettings | None, bug: Bug, sound: bool) -> None:
    found: list[Violation] = []
    with bug(), SimulatedWorld(overwriting(settings), seed=1) as world:
        watch, site = Watch(world, found.append), Protected(world)
        world.launch()
        world.run_until(12.0)
        repeat_writes(site)
        if sound:
            assert site.lost() == 0
            watch.finish()
    assert {one.invariant for one in found} == (set() if sound else {"overwrites are never undone"})
