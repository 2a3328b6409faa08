"""Snapshots that other parts of the VRM take, which operators do not see."""

from __future__ import annotations

import pytest

from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotState
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from fusion.errors import Refused
from tests.simulated.snapshots.test_snapshots import Orders, change, check, served


@pytest.fixture
def running(monkeypatch: pytest.MonkeyPatch) -> list[VmSnapshots]:
    """Return a list that gets the part for snapshots of each run of the VRM."""
    found: list[VmSnapshots] = []

    def finish_deletions(snapshots: VmSnapshots) -> None:
        found.append(snapshots)

    monkeypatch.setattr(VmSnapshots, "finish_deletions", finish_deletions)
    return found


def test_a_hidden_snapshot_lasts_until_its_last_user_is_gone(running: list[VmSnapshots]) -> None:
    with served() as there:
        orders, template = Orders(there), ImageUser("template", "t")
        (snapshots,) = running
        log, vm = snapshots.log, snapshots.core.inventory.vm("web")
        orders.done("Create")
        hidden = there.world.run(snapshots.take_hidden(vm, template))
        assert (hidden.state, hidden.parent) == (SnapshotState.READY, log.named(vm, "s1").number)
        log.references.add(hidden.number, ImageUser.of_vm(9))
        orders.done("Create", "s2")
        assert list(orders.states()) == ["s1", "s2"]
        snapshots.release(hidden, template)
        assert hidden.state is SnapshotState.READY
        snapshots.release(hidden, ImageUser.of_vm(9))
        there.until(lambda: len(log.all()) == 2, "the hidden snapshot to be deleted")
        assert log.named(vm, "s2").parent == log.named(vm, "s1").number
        change(there, "HibernateVm")
        with pytest.raises(Refused, match="is hibernated"):
            there.world.run(snapshots.take_hidden(vm, template))
        change(there, "WakeVm")
        check(there)
