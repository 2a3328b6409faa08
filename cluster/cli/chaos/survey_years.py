"""Simulated years of ``chaos survey --verify``: within their time, and with progress."""

from __future__ import annotations

from contextlib import suppress

from cluster.cli.terminal.run_progress import RunProgress
from cluster.cli.terminal.time_limit import TimeLimit, without_interrupts
from cluster.simulated.runs.campaign import Nodes
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly.simulated_years import SimulatedYear, Years, check_skipping
from cluster.tools.survey.yearly.verification import Verification, verified
from fusion.chaos.experiment.formatting import format_count
from fusion.errors import Refused
from fusion.spec import Datacenter

#: Share of the time for the years; the comparison needs the rest.
_YEARS_SHARE = 0.95


def check_years(
    datacenter: Datacenter, title: str, limit: TimeLimit, progress: RunProgress
) -> None:
    """Raise ``Refused`` before any survey if no year of ``datacenter`` can be simulated."""
    try:
        progress.begin("simulating a day without failures")
        with suppress(KeyboardInterrupt):
            check_skipping(datacenter, limit.ended)
    except Refused as problem:
        raise Refused(f"{title}: {problem}") from None
    finally:
        progress.clear()


def verify(
    survey: Survey,
    count: float | None,
    *,
    jobs: int,
    nodes: Nodes | None,
    limit: TimeLimit,
    progress: RunProgress,
) -> Verification:
    """Simulate years; after an interruption, or the end of the time, compare those that ended."""
    plan = Years.of(survey.run.datacenter, count, survey.run.lasts_s)
    if not survey.complete:
        return verified(survey, (), plan.planned, "not all single failures had been tested")
    years: list[SimulatedYear] = []
    of_years = limit.part(_YEARS_SHARE)

    def ended() -> bool:
        failures = sum(len(year.failures) for year in years)
        progress.show(len(years), plan.runs, format_count(failures, "failure"))
        return of_years.ended()

    with suppress(KeyboardInterrupt):
        progress.begin("simulated years" if plan.runs == plan.planned else "partial years")
        if not of_years.ended():
            for year in plan.simulate(jobs, nodes, ended):
                years.append(year)
    with without_interrupts(limit):
        problem = ""
        if years and years[-1].problem:
            problem = years.pop().problem
        elif len(years) < plan.runs:
            problem = "it was interrupted" if limit.interrupted() else "the time limit was reached"
        return verified(survey, years, plan.planned, problem)
