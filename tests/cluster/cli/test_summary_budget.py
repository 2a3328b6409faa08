"""Summaries stay within their words, and lose the least important remarks first."""

from dataclasses import replace

import pytest

from cluster.cli.chaos.budget import MOST_WORDS, brief, count_words, within
from cluster.cli.chaos.summary import lines_of
from cluster.tools.chaos.report.answer import Answer
from fusion.chaos.experiment.evidence import Judgement, Remark
from tests.support.experiments import chaos_evidence
from tests.support.experiments.chaos_evidence import EMPTY

CAVEAT = Remark(
    "not tested", "The model leaves this out, which could well turn a pass into a fail. Write so."
)
ANSWER = Answer(
    Judgement.PASS,
    "Downtime: 1s (expected ≤ 5s).",
    other_findings=(Remark("pass", "Failovers: 0."), Remark("pass", "Lost entries: 0.")),
    effects=(Remark("effect", "1 VM is still down: wiki (no HA)"),),
    faults=(Remark("fault", "host_crash on h1 at 10s"),),
    caveats=(CAVEAT, CAVEAT),
)
WORDS = count_words(("pass", ANSWER.headline, *ANSWER.remarks()))


def labels(answer):
    return [remark.label or remark.text for remark in answer.remarks()]


@pytest.mark.parametrize(
    ("fewer", "expected"),
    [
        (0, ["pass", "pass", "effect", "fault", "not tested", "not tested"]),
        (1, ["pass", "effect", "fault", "not tested", "not tested"]),
        (4, ["pass", "effect", "not tested", "not tested"]),
        (20, ["effect", "not tested", "and 2 more lines (not tested, pass)"]),
    ],
)
def test_caveats_are_the_last_to_go_and_are_counted(fewer, expected):
    short = within(ANSWER, WORDS - fewer)
    assert labels(short) == expected
    assert count_words(("pass", short.headline, *short.remarks())) <= WORDS - fewer


@pytest.mark.parametrize(
    ("other_words", "has_faults"), [(55, True), (56, False), (61, False), (62, True)]
)
def test_faults_go_only_if_that_keeps_the_usual_length(other_words, has_faults):
    answer = replace(ANSWER, faults=(replace(ANSWER.faults[0], is_detail=True),), caveats=())
    own_words = count_words(("pass", answer.headline, *answer.remarks()))
    assert bool(brief(answer, other_words - own_words).faults) == has_faults


def test_a_long_refusal_keeps_its_first_reason():
    reasons = "; ".join(
        f"VM vm-{n} cannot leave h1 because no other host has room" for n in range(30)
    )
    short = within(replace(ANSWER, headline=f"Orders: not done. It was refused: {reasons}."), 100)
    assert short.headline.endswith("VM vm-0 cannot leave h1 because no other host has room; …")


@pytest.mark.parametrize("name", chaos_evidence.ALL)
def test_only_verbose_has_details_and_more_than_the_budget(name):
    caveats = (
        *[replace(CAVEAT, text=f"{n} {CAVEAT.text}") for n in range(12)],
        Remark("assumed", "a trifle", is_detail=True),
    )
    evidence = replace(chaos_evidence.ALL[name](), caveats=caveats)
    short, verbose = (" ".join(lines_of(evidence, EMPTY, verbose=it)) for it in (False, True))
    assert len(short.split()) <= MOST_WORDS
    assert "trifle" not in short
    assert "more lines (not tested" in " ".join(short.split())
    assert "trifle" in verbose
    assert verbose.count("not tested:") == 12
