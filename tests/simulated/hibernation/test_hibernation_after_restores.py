"""The image of a VM may lack the entries that a return to a snapshot rolled back, and no others."""

from contextlib import nullcontext

import pytest

from cluster.roles.agent.vms.ledgers.writer import next_flush_s
from cluster.roles.vrm.snapshots.restoring import SnapshotRestores
from cluster.simulated.invariants.images import hibernation as invariant
from tests.simulated.bugs.replacing import replaced
from tests.simulated.hibernation.test_hibernation import datacenter, hibernate, served
from tests.simulated.hibernation.test_hibernation_rules import leaves_entries_behind
from tests.simulated.snapshots.test_snapshots import SUCCEEDED, Orders
from tests.support.worlds.site import site

MISSING = "is neither on disk nor in the"
#: Longer than a restore, whose pause would otherwise count as a boot.
BOOT_S = 60.0


def findings_after_hibernation(there):
    hibernate(there)
    there.finish()
    return " ".join(map(str, there.found))


def overlooks_restores():
    return replaced(invariant, "has_memory_back", lambda true: lambda kind, mode: False)


@pytest.mark.parametrize(
    ("planted", "is_found"),
    [(nullcontext, False), (overlooks_restores, True), (leaves_entries_behind, True)],
)
def test_only_entries_before_the_restore_may_be_missing(planted, is_found):
    with site(datacenter(boot_s=BOOT_S)) as there, planted():
        there.wait(BOOT_S + 4.0)
        Orders(there).done("Create", memory=True)
        there.wait(3.0)
        Orders(there).done("Restore")
        wait_until_the_guest_is_about_to_write(there)
        assert (MISSING in findings_after_hibernation(there)) == is_found


def test_a_restore_that_changed_nothing_excuses_no_entry():
    async def missing(*_, **__):
        return "its data is gone"

    with served() as there, replaced(SnapshotRestores, "_missing", lambda true: missing):
        Orders(there).done("Create", memory=True)
        assert there.end(Orders(there).ask("Restore")).status != SUCCEEDED
        assert invariant._restored_s(there.world.vrm.facts, 1) == 0


def wait_until_the_guest_is_about_to_write(there):
    now_s = there.world.loop.now_s
    there.wait(next_flush_s(1, now_s + 2.0) - now_s - 0.5)
