"""Every seed gets one outcome, whatever nodes do."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from cluster.tools.ray_campaigns.assignments import Assignments


def test_nodes_get_one_seed_more_than_they_can_run() -> None:
    assigned = Assignments(range(5))
    assert assigned.take("a", 1, 0.0) == [0, 1]
    assert assigned.take("a", 1, 0.0) == []
    assert assigned.end("a", 0, 1.0)
    assert assigned.take("a", 1, 1.0) == [2]
    assert assigned.take("b", 2, 1.0) == [3, 4]
    assert assigned.left == [1, 2, 3, 4]


def test_others_get_what_a_dead_node_had() -> None:
    assigned = Assignments(range(4))
    assert assigned.take("a", 2, 0.0) == [0, 1, 2]
    assigned.drop("a")
    assert assigned.take("b", 3, 0.0) == [0, 1, 2, 3]


def test_a_node_without_work_gets_what_is_still_to_begin() -> None:
    assigned = Assignments(range(3))
    assert assigned.take("slow", 2, 0.0) == [0, 1, 2]
    assert assigned.take("fast", 2, 0.0) == [2]
    assert assigned.take("third", 2, 0.0) == []
    assert assigned.end("fast", 2, 1.0)
    assert not assigned.end("slow", 2, 1.0)


def test_a_node_without_work_gets_what_another_one_is_late_with() -> None:
    assigned = Assignments(range(3))
    assert assigned.take("silent", 1, 0.0) == [0, 1]
    assert assigned.take("b", 1, 0.0) == [2]
    assert assigned.end("b", 2, 5.0)
    assert assigned.take("b", 1, 5.0) == [1]
    assert assigned.end("b", 1, 6.0)
    assert assigned.take("b", 1, 19.0) == []
    assert assigned.take("b", 1, 21.0) == [0]
    assert assigned.end("b", 0, 22.0)
    assert not assigned.left


def test_a_seed_that_kills_its_process_twice_is_lost() -> None:
    assigned = Assignments([7])
    assigned.take("a", 1, 0.0)
    assert not assigned.die("a", 7)
    assert assigned.take("b", 1, 0.0) == [7]
    assert assigned.die("b", 7)
    assert not assigned.left


@given(st.integers(0, 12), st.data())
def test_every_seed_ends_once(count: int, data: st.DataObject) -> None:
    """Three nodes take, end and lose seeds, and die, in any order."""
    assigned, nodes, held = Assignments(range(count)), ["a", "b", "c"], dict[str, list[int]]()
    ended: list[int] = []
    while assigned.left:
        node = data.draw(st.sampled_from(nodes))
        mine = held.setdefault(node, [])
        mine += assigned.take(node, 2, 0.0)
        assert len(mine) == len(set(mine)) <= 3
        match data.draw(st.sampled_from(["end", "end", "die", "drop"])):
            case "end" if mine:
                seed = mine.pop(data.draw(st.integers(0, len(mine) - 1)))
                ended += [seed] * assigned.end(node, seed, 0.0)
            case "die" if mine:
                seed = mine.pop()
                ended += [seed] * assigned.die(node, seed)
            case "drop" if len(nodes) > 1:
                nodes.remove(node)
                assigned.drop(node)
            case _:
                pass
    assert sorted(ended) == list(range(count))
