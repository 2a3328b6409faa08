"""Page of a survey: services, weak spots, and every single failure. It loads nothing else."""

from __future__ import annotations

from collections.abc import Mapping
from importlib.resources import files

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import document, provenance, section
from cluster.files.reports.tables import Cells, folded_table
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.comparison import Comparison
from cluster.tools.survey.report.clusters import host_failures
from cluster.tools.survey.report.comparison import changes
from cluster.tools.survey.report.failures import failures, failures_of_vms
from cluster.tools.survey.report.services import causes, services
from cluster.tools.survey.report.verification import simulated_years
from cluster.tools.survey.report.weak_spots import weak_spots
from cluster.tools.survey.result import SurveyResult
from cluster.tools.survey.terminal import verification_text
from cluster.tools.survey.terminal.failure_words import (
    failure_headline,
    with_lost_data,
    worst_failure,
)
from cluster.tools.survey.terminal.words import (
    extent,
    headline,
    often,
    overfilled_hosts,
    span,
    summary,
)
from fusion.chaos.experiment.formatting import NOTHING, format_count

#: Page of a survey, folder for the second one of a comparison, and the address of its page.
PAGE, CHANGED = "survey.html", "changed"
CHANGED_PAGE = f"{CHANGED}/{PAGE}"


def design_folder(number: int) -> str:
    """Return the folder with the survey of one of several designs. The first has the number 1."""
    return f"design-{number}"


def page(
    result: SurveyResult,
    name: str,
    command: str,
    versions: Mapping[str, str],
    comparison: Comparison | None = None,
) -> Markup:
    """Return the page of ``result``; equal input results in equal bytes.

    ``name`` is that of the datacenter file, and ``command`` repeats the survey.
    """
    of_services = with_lost_data(headline(result.services), result)
    title = failure_headline(result) if result.leads_with_failures else of_services
    lead = worst_failure(result) if result.leads_with_failures else summary(result)
    of_vms = section("Impact on VMs", failures_of_vms(result))
    by_failure = [host_failures(result), of_vms] if result.singles else []
    assumptions = section("Assumptions", [element("p", each) for each in result.assumptions])
    years = _years(result)
    if result.leads_with_failures:
        parts = [*by_failure, *_of_failures(result), *years, assumptions]
    else:
        parts = [*years, assumptions, *_of_failures(result), *by_failure]
    return document(
        title,
        element(
            "header",
            element("p", f"Survey of {name}", class_="kicker"),
            element("h1", title),
            element("p", lead, class_="explained") if lead else None,
            element("p", " ".join(result.unknown_facts), class_="explained")
            if result.unknown_facts
            else None,
            element("p", " ".join(extent(result)), class_="note explained"),
        ),
        section(f"Effect of {comparison.name}", changes(comparison, name, CHANGED_PAGE))
        if comparison
        else None,
        *parts,
        section("Details", [causes(result.services), _sources(result)])
        if result.services
        else None,
        section("How to reproduce", provenance(command, versions)),
        more_style=files(__package__).joinpath("survey.css").read_text(encoding="utf-8"),
    )


def _years(result: SurveyResult) -> list[Markup]:
    found = [section("Downtime per year", services(result.services))] if result.services else []
    if verification := result.verification:
        found.append(section(verification_text.title(verification), simulated_years(verification)))
    return found


def _of_failures(result: SurveyResult) -> list[Markup | None]:
    """Return the sections on weak spots, overfilled hosts, and the services in each failure."""
    count = f"{format_count(len(result.weak_spots), 'weak spot')}, grouped by remedy"
    has_matrix = result.singles and result.services_from is not Basis.VMS
    return [
        section("Weak spots", weak_spots(result), count) if result.weak_spots else None,
        _overfilled(result),
        section("All single failures", failures(result)) if has_matrix else None,
    ]


def _overfilled(result: SurveyResult) -> Markup | None:
    sentences = [element("p", each) for each in overfilled_hosts(result)]
    return (
        section("Overfilled hosts", sentences, "VMs on them may slow down") if sentences else None
    )


def _sources(result: SurveyResult) -> Markup | None:
    """Return the rates behind the forecast."""
    rows: list[Cells] = [
        (
            rate.failure,
            often(rate.a_year) if rate.a_year else NOTHING,
            span(rate.repair_s) if rate.a_year else NOTHING,
            f"{rate.factor:g}" if rate.a_year else NOTHING,
            rate.source or "no known rate: not counted",
        )
        for rate in result.rates
    ]
    headings = (
        "Failure",
        "#Frequency per part",
        "#Repair (median)",
        "#Uncertainty factor",
        "Source",
    )
    return folded_table("Failure rates", "and their sources", headings, rows, least=40)
