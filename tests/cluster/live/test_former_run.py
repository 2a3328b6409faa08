"""Numbers of new objects go on from the last run, since clients keep identities."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from cluster.live.actors.stores import LiveStores
from cluster.live.launch.former_run import former_counters, number_after_former_run
from cluster.roles.vrm.tasks.store import VrmStore


def opened(folder: Path) -> VrmStore:
    return VrmStore.open(LiveStores(folder), lambda error: None)


def launched(folder: Path, planned: int, made: int) -> list[int]:
    """Return the numbers of objects in a run with VMs from its file, and others of operators."""
    number_after_former_run(folder, planned)
    with closing(opened(folder)) as store:
        found = [store.number_objects(planned=True) for _ in range(planned)]
        return found + [store.number_objects() for _ in range(made)]


def test_no_number_is_given_twice_except_to_vms_of_the_file(tmp_path: Path) -> None:
    assert launched(tmp_path / "run-1", planned=3, made=2) == [1, 2, 3, 4, 5]
    (tmp_path / "run-2").mkdir()  # it failed before the VRM started
    assert launched(tmp_path / "run-3", planned=3, made=1) == [1, 2, 3, 6]
    assert launched(tmp_path / "run-4", planned=8, made=1) == [1, 2, 3, 4, 5, 6, 7, 8, 9]
    assert launched(tmp_path / "run-5", planned=0, made=1) == [10]
    damaged = tmp_path / "run-6"
    damaged.mkdir()
    (damaged / "vrm.sqlite").write_text("no database")
    assert launched(tmp_path / "run-7", planned=1, made=1) == [1, 11]


def test_tasks_and_snapshots_go_on(tmp_path: Path) -> None:
    with closing(opened(tmp_path / "run-1")) as store:
        store.raise_counter("task", by=7)
        store.raise_counter("snapshot", by=3)
    number_after_former_run(tmp_path / "run-2", 0)
    assert former_counters(tmp_path / "run-3") == {"task": 7, "snapshot": 3, "unplanned": 0}


def test_without_a_launch_before_numbers_are_those_of_simulated_runs(tmp_path: Path) -> None:
    with closing(opened(tmp_path)) as store:
        assert [store.number_objects(2, planned=True), store.number_objects()] == [2, 3]


def test_numbers_go_on_from_the_latest_of_two_nodes(tmp_path: Path) -> None:
    for node, tasks in (("vrm-1", 4), ("vrm-2", 9)):
        with closing(opened(tmp_path / "run-1" / node)) as store:
            store.raise_counter("task", by=tasks)
    number_after_former_run(tmp_path / "run-2", 3, ["vrm-1", "vrm-2"])
    for node in ("vrm-1", "vrm-2"):
        with closing(opened(tmp_path / "run-2" / node)) as store:
            assert store.raise_counter("task") == 10
