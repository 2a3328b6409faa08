"""Surveys as JUnit suites, which have a failure or an error exactly if the exit code is not 0.

An uncertain objective has exit code 0 but is not proven, so its case is skipped and not passed.
So is the verdict of a quick survey, which has no objectives.
"""

from __future__ import annotations

from collections.abc import Iterator

from cluster.cli.chaos.survey_runs import exit_code
from cluster.files.junit import Case, Status, Suite
from cluster.tools.survey.result import ServiceYear, SurveyResult, Verdict
from cluster.tools.survey.terminal.failure_words import failure_headline, worst_failure
from cluster.tools.survey.terminal.text import lines
from cluster.tools.survey.terminal.verification_text import judgement, simulated
from cluster.tools.survey.terminal.words import downtime, extent, percent, span
from cluster.tools.survey.yearly.verification import Agreement, Verification

_STATUS = {
    Verdict.MET: Status.PASSED,
    Verdict.MISSED: Status.FAILURE,
    Verdict.UNCERTAIN: Status.SKIPPED,
    Verdict.UNKNOWN: Status.ERROR,
}


def survey_suite(
    source: str,
    result: SurveyResult,
    command: str,
    *,
    seed: int,
    stopped: bool,
) -> Suite:
    """Return the suite of one design: its verdict, and a case for each objective."""
    cases = [_objective(service) for service in result.services]
    cases += [
        Case(single.failure, Status.SKIPPED, "uncertain", single.problem)
        for single in result.singles
        if single.problem
    ]
    if result.verification is not None:
        cases += _verified(result.verification)
    summary = "\n".join(label + text for label, text in lines(result, ""))
    verdict = _verdict(result, cases, stopped=stopped)
    if result.without_room:
        verdict = verdict._replace(why=" ".join(extent(result)))
    verdict = verdict._replace(text=f"{verdict.why}\n{summary}".lstrip())
    return Suite(
        name=f"survey of {source}",
        package="survey",
        subject=source,
        cases=[verdict, *cases],
        properties=[("command", command), ("seed", str(seed))],
        output=summary,
    )


def _verdict(result: SurveyResult, cases: list[Case], *, stopped: bool) -> Case:
    def names(status: Status) -> str:
        return "; ".join(case.name for case in cases if case.status is status)

    if not stopped and (missed := names(Status.FAILURE)):
        return Case("verdict", Status.FAILURE, "missed", f"Missed: {missed}.")
    if result.inconclusive and result.complete and not stopped:
        return Case("verdict", Status.ERROR, "inconclusive", "; ".join(result.inconclusive))
    if exit_code([result], stopped):
        why = "The survey was interrupted." if stopped else "The survey did not finish."
        return Case("verdict", Status.ERROR, "unfinished", " ".join([why, *extent(result)]))
    if result.deaths_only:
        told = f"{failure_headline(result)}. {worst_failure(result)}".strip()
        return Case("verdict", Status.SKIPPED, "observed", told)
    if unproven := names(Status.SKIPPED):
        return Case("verdict", Status.SKIPPED, "uncertain", f"Not proven: {unproven}.")
    return Case("verdict", Status.PASSED)


def _objective(service: ServiceYear) -> Case:
    why = (
        f"{service.name} is down for {downtime(service)} a year ({span(service.low_s)} to "
        f"{span(service.high_s)}); its error budget is {span(service.allowed_s)} a year."
    )
    if service.at_least:
        why += f" It could be much higher: {service.at_least}."
    if service.verdict is Verdict.UNKNOWN:
        why = "Not all single failures were tested."
    name = f"{service.name}: objective {percent(service.objective)}"
    return Case(name, _STATUS[service.verdict], service.verdict.value, why)


def _verified(verification: Verification) -> Iterator[Case]:
    if verification.problem or not verification.years:
        status = Status.SKIPPED if verification.years else Status.ERROR
        yield Case("all years were simulated", status, "unfinished", verification.problem)
    for each in verification.services:
        yield Case(
            f"{each.name}: the forecast matches the simulated years",
            Status.PASSED if each.agreement is Agreement.AGREES else Status.SKIPPED,
            each.agreement.value,
            f"Forecast {span(each.forecast_s)} a year, simulated {simulated(each)}: "
            f"{judgement(each)}.",
        )
