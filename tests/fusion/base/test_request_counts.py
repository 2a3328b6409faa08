"""Turns of senders: which missed ones count, and the share that follows."""

import numpy as np
import pytest

from fusion.base.request_counts import RequestCounts, Turns
from fusion.networks.traffic.turns import PairTurns
from fusion.programs.probe_figures import ProbeFigures


@pytest.mark.parametrize(
    ("steps", "unsent", "pending"),
    [
        ("send miss miss", 0, 3),
        ("send miss miss answer", 0, 0),
        ("send miss answer miss", 0, 0),
        ("send miss miss fail", 2, 0),
        ("send miss fail miss", 2, 0),
        ("send fail send miss", 1, 1),
        ("send fail send miss answer send miss answer", 1, 0),
        ("send miss drop miss send fail", 0, 0),
    ],
)
def test_missed_turns_are_unsent_in_gaps_with_a_failure(steps, unsent, pending):
    one, many = Turns(), PairTurns()
    many.grow(2)
    actions = {
        "send": (lambda: one.begin_request(0.0), many.begin_requests),
        "miss": (one.miss, many.miss),
        "answer": (lambda: one.end_request(is_answered=True), many.end_answered),
        "fail": (lambda: one.end_request(is_answered=False), many.end_failed),
        "drop": (one.drop_request, many.drop_requests),
    }
    for step in steps.split():
        of_one, of_many = actions[step]
        of_one()
        of_many(np.array([1]))
    assert (one.unsent, one.pending) == (unsent, pending)
    assert (many.unsent.tolist(), many.pending.tolist()) == ([0, unsent], [0, pending])


def test_a_share_is_of_all_turns_with_a_result():
    counts = RequestCounts.total([RequestCounts(60, 5), RequestCounts(unsent=55, pending=30)])
    assert (counts.requests, counts.share, counts.at_worst.share) == (65, 0.5, 0.4)
    assert RequestCounts.total([]).share is None


@pytest.mark.parametrize("timeout_s", [1.0, 1.5, 2.5, 10.0])
def test_a_probe_without_answers_for_half_the_time_has_half(timeout_s):
    figures = ProbeFigures(every_s=1.0)
    for sent_s in range(60):
        figures.begin_attempt(sent_s)
        figures.add(sent_s, sent_s + 0.1, "")
    for sent_s in np.arange(60.0, 120.0, timeout_s).tolist():
        figures.begin_attempt(sent_s)
        figures.at(sent_s + timeout_s / 2)
        figures.add(sent_s, sent_s + timeout_s, "timeout")
    assert figures.at(120.0)["availability"] == 0.5
