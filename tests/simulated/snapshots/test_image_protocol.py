"""Parts of the protocol for images of VMs, each with the planted bug that shows its use.

The protocol covers hibernation, snapshots, clones and volumes. A bug leaves one part out.
"""

from __future__ import annotations

import importlib.util

import pytest

#: Parts by number of the rule, with the bug without each: a module, and a function in it.
BUGS = {
    "1 orders are stored before they are sent": "test_hibernation_bugs.stores_no_orders",
    "1 after a lost answer, the epoch decides": "test_hibernation_bugs.believes_in_failure",
    "1 each attempt has new epochs": "test_hibernation_rules.reuses_epochs",
    "2 a hand-over is durable before the answer": "test_hibernation_bugs.stores_no_ends",
    "3 HA asks the array first": "test_hibernation_bugs.takes_without_asking",
    "3 a stop asks the array first": "test_hibernation_rules.stops_vms_that_hibernate",
    "3 a deletion asks the array first": "test_hibernation_rules.deletes_vms_that_hibernate",
    "4 volumes are opened after the grant": "test_hibernation_rules.opens_before_the_grant",
    "5 the order names the epoch of the copy": "test_hibernation_rules.hibernates_other_epochs",
    "5 the guest is paused": "test_hibernation_rules.lets_the_guest_go_on",
    "5 its writes have ended": "test_hibernation_rules.waits_for_no_writes",
    "5 its memory is that of the pause": "test_hibernation_rules.stores_old_pages",
    "5 all of its memory is stored": "test_hibernation_rules.leaves_entries_behind",
    "5 all parts are there": "test_hibernation_rules.leaves_parts_out",
    "5 all parts are durable": "test_hibernation_rules.stores_no_parts",
    "6 it goes on only if that is granted": "test_hibernation_bugs.goes_on_unasked",
    "6 until then, a barred copy stays": "test_hibernation_rules.drops_barred_copies",
    "7 an image lasts until a higher epoch": "test_hibernation_bugs.drops_images_at_once",
    "8 the whole image is read": "test_hibernation_bugs.resumes_half_an_image",
    "8 the array grants the VM": "test_hibernation_rules.wakes_unasked",
    "9 a start wakes": "test_hibernation_rules.boots_hibernated_vms",
    "9 volumes stay attached": "test_hibernation_rules.lets_volumes_go",
    "10 the guest waits for all arrays": "test_memory_snapshot_bugs.resumes_too_early",
    "10 pages are saved first": "test_memory_snapshot_bugs.stores_overwritten_pages",
    "10 pieces belong to the present epoch": "test_late_request_bugs.takes_pieces_late",
    "10 a missing piece is a failure": "test_snapshot_bugs.overlooks_missing_pieces",
    "11 complete means all memory": "test_memory_snapshot_bugs.waits_for_no_memory",
    "12 a deletion is stored until its end": "test_snapshot_bugs.leaves_pieces_behind",
    "12 dropped numbers are refused": "test_memory_snapshot_bugs.accepts_dropped_numbers",
    "13 volumes return at one epoch only": "test_late_request_bugs.reverts_late",
    "13 a restore is only finished": "test_memory_snapshot_bugs.gives_up_restores",
    "13 nothing starts before its end": "test_snapshot_bugs.starts_during_a_restore",
    "13 all arrays return": "test_snapshot_bugs.forgets_an_array",
    "14 the memory is the image": "test_memory_snapshot_bugs.forgets_the_memory",
    "15 all children get the blocks": "test_memory_snapshot_bugs.serves_one_child",
    "16 references are stored first": "test_clone_bugs.forgets_references",
    "16 late requests find no clone": "test_clone_bugs.leaves_clones_open",
    "16 given-up clones are barred": "test_clone_bugs.bars_nothing",
    "16 images in use stay": "test_clone_bugs.deletes_images_in_use",
    "17 an update refers to both images": "test_clone_bugs.replaces_references",
    "17 it belongs to one start": "test_clone_bugs.updates_at_any_epoch",
    "17 HA updates nothing": "test_clone_bugs.updates_at_every_start",
    "18 writes carry their attachment": "test_volume_bugs.forgets_attachments",
    "19 attaching is stored first": "test_volume_bugs.stores_too_late",
    "19 the host stops writing": "test_volume_bugs.lets_guests_write_on",
    "19 the array detaches": "test_volume_bugs.overlooks_the_array",
    "20 HA uses attached volumes only": "test_volume_bugs.restarts_with_all",
    "20 a deletion waits for detachments": "test_volume_bugs.deletes_what_leaves",
}


@pytest.mark.parametrize("part", BUGS)
def test_each_part_has_a_bug(part: str) -> None:
    module, _, name = BUGS[part].rpartition(".")
    if module == "bugs":
        module, name = f"bugs.{name}", "planted"
    folders = ("", "hibernation.", "snapshots.", "storage.")
    names = (f"tests.simulated.{folder}{module}" for folder in folders)
    found = importlib.import_module(next(filter(importlib.util.find_spec, names)))
    assert callable(getattr(found, name))
