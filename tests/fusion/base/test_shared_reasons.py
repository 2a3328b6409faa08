"""Summaries of thousands of VMs that were affected for a few reasons."""

from fusion.base.shared_reasons import SharedReason, grouped, sentences


def test_the_most_frequent_reason_comes_first() -> None:
    assert grouped({"a": "x", "b": "y", "c": "y"}) == (
        SharedReason(("b", "c"), "y"),
        SharedReason(("a",), "x"),
    )


def test_thousands_take_a_few_lines() -> None:
    many = SharedReason(tuple(f"vm-{n}" for n in range(5000)), "no room")
    assert sentences([many], "never ran") == ["vm-0, vm-1, vm-2 and 4,997 more never ran: no room"]
    groups = [many, *(SharedReason((f"db-{n}",), f"reason {n}") for n in range(40))]
    told = sentences(groups, "never ran")
    assert len(told) == 4
    assert told[-1] == "38 more never ran, for 38 other reasons"
