"""Faults of others, and faults that others have healed, make an experiment inconclusive."""

from dataclasses import replace

import pytest

from cluster.cli.chaos.summary import lines_of
from cluster.files.junit import Status
from cluster.tools.chaos.report import suite_of, to_json
from fusion.chaos.experiment.evidence import ForeignFault, Judgement
from fusion.chaos.experiment.verdict import judge
from tests.support.experiments.chaos_evidence import EMPTY, aborted, failed, passed, violated

CRASH = ForeignFault("host_crash", ("h1",), 6.0)
REBOOT = ForeignFault("reboot", ("h2",), -12.0, site="west")


def judged(evidence, *, is_interrupted=False, **runs):
    evidence = replace(evidence, **runs)
    both = evidence.control, evidence.run
    verdict = judge(evidence.experiment, *both, is_interrupted=is_interrupted)
    return replace(evidence, verdict=verdict)


@pytest.mark.parametrize("make", [passed, failed, violated, aborted])
@pytest.mark.parametrize("which", ["control", "run"])
def test_a_foreign_fault_leaves_nothing_decided(make, which):
    evidence = make()
    evidence = judged(
        evidence, **{which: replace(getattr(evidence, which), foreign_faults=(CRASH,))}
    )
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
    assert f"host_crash on h1, 6s into the {which}" in evidence.verdict.why
    assert {case.status for case in suite_of(evidence).cases} == {Status.ERROR}


@pytest.mark.parametrize("make", [passed, failed])
def test_a_foreign_heal_follows_the_same_rule(make):
    evidence = make()
    faults = tuple(replace(it, unhealed="by hand", ended_early=True) for it in evidence.run.faults)
    verdict = judged(evidence, run=replace(evidence.run, faults=faults)).verdict
    assert (verdict.judgement, verdict.is_by_findings) == (Judgement.INCONCLUSIVE, False)


@pytest.mark.parametrize(("is_interrupted", "word"), [(False, "inconclusive"), (True, "aborted")])
def test_each_foreign_fault_is_named_once(is_interrupted, word):
    evidence = aborted()
    run = replace(evidence.run, foreign_faults=(REBOOT, CRASH))
    evidence = judged(evidence, run=run, is_interrupted=is_interrupted)
    text = " ".join(" ".join(lines_of(evidence, EMPTY)).split())
    assert text.count("reboot on h2 (site west), 12s before the run") == 1
    assert text.count("host_crash on h1, 6s into the run") == 1
    document = to_json(evidence)
    assert document["verdict"] == word
    assert [each["kind"] for each in document["run"]["foreign_faults"]] == ["reboot", "host_crash"]
