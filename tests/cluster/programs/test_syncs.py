"""The instants at which syncs end, by the writes of the model."""

import pytest

from cluster.programs.init.syncs import IDLE_S, IDLE_SAMPLE_S, MOST_WRITES, SAMPLE_S, SyncQueue


@pytest.fixture
def healthy():
    queue = SyncQueue()
    queue.end_write(queue.begin_write(0.0), 0.001, is_healthy=True)
    return queue


def test_on_a_healthy_disk_a_sync_takes_as_long_as_the_last_write(healthy):
    healthy.add("a", 1.0)
    assert (healthy.take_ended(1.0009), healthy.take_ended(1.001)) == ([], ["a"])
    assert healthy.held == []


def test_samples_go_on_for_a_while_after_a_sync_and_are_then_outdated(healthy):
    healthy.add("a", 0.0)
    assert healthy.take_ended(0.001) == ["a"]
    while (now_s := healthy.next_change_s) < 2 * IDLE_S:
        healthy.end_write(last := healthy.begin_write(now_s), 0.001, is_healthy=True)
    assert last == IDLE_S / IDLE_SAMPLE_S
    healthy.add("b", IDLE_S + 0.99 * IDLE_SAMPLE_S)
    healthy.add("c", IDLE_S + 1.01 * IDLE_SAMPLE_S)
    assert healthy.take_ended(2 * IDLE_S) == ["b"]


@pytest.mark.parametrize(("after_s", "is_due"), [(0.99 * SAMPLE_S, False), (1.01 * SAMPLE_S, True)])
def test_samples_are_written_only_while_a_program_syncs(healthy, after_s, is_due):
    assert not healthy.begin_write(after_s)
    healthy.add("a", after_s)
    assert bool(healthy.begin_write(after_s)) == is_due


@pytest.mark.parametrize(("age_s", "ended"), [(0.99 * SAMPLE_S, "ab"), (1.01 * SAMPLE_S, "a")])
def test_a_late_sample_holds_further_syncs(healthy, age_s, ended):
    healthy.add("a", 1.0)
    assert healthy.begin_write(1.0)
    healthy.add("b", 1.0 + age_s)
    assert healthy.take_ended(100.0) == [*ended]


def test_under_a_fault_each_sync_waits_for_a_write_that_begins_after_it(healthy):
    healthy.measure_anew()
    healthy.add("a", 1.0)
    first = healthy.begin_write(1.0)
    healthy.add("b", 1.01)
    assert (healthy.begin_write(1.01), healthy.take_ended(1.3)) == (first + 1, [])
    healthy.end_write(first, 0.4, is_healthy=False)
    assert (healthy.take_ended(1.39), healthy.take_ended(9.0), healthy.held) == ([], ["a"], ["b"])


def test_syncs_beyond_the_depth_of_the_queue_share_a_write():
    queue = SyncQueue()
    for call in range(1, MOST_WRITES + 3):
        queue.add(call, 0.0)
        assert queue.begin_write(0.0) == (call if call <= MOST_WRITES else 0)
    queue.end_write(1, 1.0, is_healthy=False)
    queue.end_write(queue.begin_write(1.0), 1.0, is_healthy=False)
    assert queue.take_ended(2.0) == [1, MOST_WRITES + 1, MOST_WRITES + 2]
