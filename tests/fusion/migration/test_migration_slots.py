"""Slots for simultaneous migrations."""

from fusion.migration.slots import MigrationSlots
from fusion.settings.migration import MigrationSettings
from fusion.spec import ClusterSpec


def cluster(per_cluster: int = 0) -> ClusterSpec:
    return ClusterSpec("c", migration=MigrationSettings(per_host=2, per_cluster=per_cluster))


def test_a_host_has_slots_for_both_directions() -> None:
    slots = MigrationSlots()
    slots.take("c", "a", "b")
    assert slots.why_full(cluster(), "a", "b") == ""
    slots.take("c", "c", "a")
    assert slots.why_full(cluster(), "b", "a") == "a slot on a (2 of 2 in use)"
    assert slots.full(cluster()) == ("a",)


def test_a_migration_without_a_destination_needs_a_slot_of_its_source() -> None:
    slots = MigrationSlots()
    for _ in range(2):
        slots.take("c", "a", "b")
    assert slots.why_full(cluster(), "a", "") == "a slot on a (2 of 2 in use)"
    assert slots.why_full(cluster(), "c", "") == ""


def test_a_cluster_can_have_a_limit_of_its_own() -> None:
    slots = MigrationSlots()
    slots.take("c", "a", "b")
    assert slots.why_full(cluster(per_cluster=1), "d", "e") == "a slot in cluster c (1 of 1 in use)"
    slots.take("other", "x", "y")
    assert slots.why_full(cluster(per_cluster=2), "d", "e") == ""
