"""Verdicts as JUnit XML for CI: one suite per experiment, one case per finding."""

from __future__ import annotations

from cluster.files.junit import Case, Status, Suite
from cluster.tools.chaos.report.answer import Answer, answer_of
from fusion.chaos.experiment.evidence import Evidence, Judgement
from fusion.chaos.experiment.spec import Hypothesis

_STATUS = {
    Judgement.PASS: Status.PASSED,
    Judgement.FAIL: Status.FAILURE,
    Judgement.OBSERVED: Status.SKIPPED,
}
_PROPERTIES = ("command", "digest", "timers", "seed")


def suite_of(evidence: Evidence) -> Suite:
    return _suite(evidence, answer_of(evidence))


def suite_of_seed(evidence: Evidence, answer: Answer) -> Suite:
    """Return the suite of one of several runs that differ only in their seeds."""
    suite = _suite(evidence, answer)
    return suite._replace(subject=f"{suite.subject}[seed {evidence.seed}]")


def _suite(evidence: Evidence, answer: Answer) -> Suite:
    """Return the suite of a run. Inconclusive and aborted ones are errors, which fail a build."""
    verdict, experiment = evidence.verdict, evidence.experiment
    cases = [_case("verdict", verdict.judgement, verdict.why, answer.text())]
    for finding in verdict.findings:
        of = finding.of
        name = f"{of.name}: {of.condition}" if isinstance(of, Hypothesis) else str(of)
        text = "\n  ".join([finding.sentence, *map(str, (*answer.effects, *answer.caveats))])
        cases.append(_case(name, finding.judgement, finding.sentence, text))
    return Suite(
        name=f"{experiment.name}[{evidence.world}, seed {evidence.seed}]",
        package="chaos",
        subject=experiment.name,
        cases=cases,
        properties=[(name, str(getattr(evidence, name))) for name in _PROPERTIES],
        time_s=experiment.duration_s,
        output=answer.text() if verdict.judgement.is_success else "",
    )


def _case(name: str, judgement: Judgement, sentence: str, text: str) -> Case:
    return Case(name, _STATUS.get(judgement, Status.ERROR), judgement.value, sentence, text)
