"""Page of a comparison: measures, trade-off, and the time series of each variant."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.charts.lanes import group, lane
from cluster.files.reports.charts.plots import background, scale
from cluster.files.reports.page import document, provenance, section
from cluster.files.reports.tables import Cells, folded_table, grid
from cluster.studies.basis import Basis, basis_of
from cluster.studies.comparison import Compared, Request
from cluster.studies.overview import Overview
from cluster.studies.report.basis import basis_section
from cluster.studies.report.heat_map import heat_map, key
from cluster.studies.report.lines import lines_of
from cluster.studies.report.overview import overview_section
from cluster.studies.report.style import style
from cluster.studies.report.tariff import energy_over_time
from cluster.studies.report.tradeoff import tradeoff
from cluster.studies.verdict import Verdict, verdict_of
from fusion.arrays import Floats
from fusion.base.shared_reasons import SharedReason
from fusion.chaos.experiment.formatting import NOTHING, format_count
from fusion.studies.decisions.catalogue import USUAL, USUAL_MEANING
from fusion.studies.figures import FIGURES, PRICES, PUBLISHED, TOLD, format_margin
from fusion.studies.intervals import Estimate
from fusion.studies.settings import NO_SETTINGS
from fusion.studies.tariff import Tariff, currency_of, tariff_of
from fusion.units import format_duration

#: Variants whose time series are drawn; the tables have all.
_MOST_DRAWN = 12

#: Label of the usual policy in charts that compare it with no other.
_AS_CONFIGURED = "as configured"

#: Share of its peak by which a course has to change, or its chart is a flat line.
_FLAT = 0.01


def page(
    request: Request,
    results: Sequence[Compared],
    command: str,
    versions: Mapping[str, str],
    overview: Overview | None = None,
    *,
    basis: Basis | None = None,
) -> Markup:
    """Return the page of ``results``; equal input results in equal bytes."""
    estate, until_s = request.estate, request.until_s
    names = list(dict.fromkeys(each.variant.policy for each in results))
    title = estate.name
    if names != [USUAL]:
        title += f" under {', '.join(names[:-1]) + ' and ' if names[1:] else ''}{names[-1]}"
    size = f"{format_count(estate.hosts, 'host')} and {format_count(estate.vms, 'VM')}"
    chart = tradeoff(results, published=request.published)
    if basis is None:
        basis = replace(basis_of(estate, until_s=until_s), has_energy=True, has_capacity=False)
    verdict = verdict_of(results)
    about = None if overview is None else overview_section(overview, leads=verdict is None)
    tariff, currency = tariff_of(estate.settings or NO_SETTINGS), currency_of(estate.settings)
    details = [
        _without("host", [each.without_room for each in results], results),
        _without("standby", [each.without_standby for each in results], results),
        _failures(results),
    ]
    # Without a comparison, readers want the figures of their clusters, and not those of research.
    is_as_configured = len(results) == 1 and names == [USUAL] and overview is not None
    if is_as_configured and not request.repeats:
        table = _as_configured(results[0], estate.cluster_names, currency)
    else:
        table = _table(results, request.repeats, currency)
        details += [_published(results), _clusters(results, estate.cluster_names)]
    has_prices = any(name in each.measures for each in results for name in PRICES)
    varies = not is_as_configured or has_prices or _varies(results[0])
    return document(
        title,
        element(
            "header",
            element("p", f"Study of {size} over {format_duration(until_s)}", class_="kicker"),
            element("h1", title),
        ),
        None if verdict is None else _verdict(verdict),
        about if verdict is None else None,
        section("Results", table),
        section(chart[0], chart[1]) if chart else None,
        section("Over time", _courses(results, tariff), _left_out(results)) if varies else None,
        None if verdict is None else about,
        section("In detail", details) if any(details) else None,
        basis_section(basis, request.notes),
        section("To reproduce", provenance(command, versions)),
        more_style=style(),
    )


def _verdict(verdict: Verdict) -> Markup:
    caveats = "".join(f"; {each}" for each in verdict.caveats)
    return element(
        "div", element("p", element("strong", verdict.answer), caveats), class_="verdict answer"
    )


def _titles(results: Sequence[Compared], currency: str) -> dict[str, str]:
    """Return the titles of the main figures by their names, without those that are always 0."""
    names = [
        name for name in TOLD if any(name in r.measures and r.measures[name].value for r in results)
    ]
    return {
        name: FIGURES[name].title + (f" in {currency}" if currency and name in PRICES else "")
        for name in names
    }


def _as_configured(result: Compared, clusters: Sequence[str], currency: str) -> list[Child]:
    """Return the figures of the datacenter, and below them those of its clusters."""
    titles = _titles([result], currency)
    rows: list[Cells] = [("All clusters", *(_cell(name, result) for name in titles))]
    if len(clusters) > 1:
        rows += [
            (cluster, *_shown(measures, titles))
            for cluster, measures in zip(clusters, result.clusters, strict=True)
        ]
    headings = ("Cluster", *(f"#{title}" for title in titles.values()))
    note = "VMs are placed and moved according to their cluster's settings."
    return [grid("Results", headings, rows), element("p", note, class_="note")]


def _shown(measures: Mapping[str, float], names: Iterable[str]) -> list[str]:
    return [FIGURES[name].shown(measures[name]) if name in measures else NOTHING for name in names]


def _varies(result: Compared) -> bool:
    """Return whether the demand or the hosts in use change enough to show in a chart."""
    courses = result.course.demand_mhz, result.course.hosts_on
    return any(np.ptp(course) > _FLAT * course.max() for course in courses)


def _table(results: Sequence[Compared], repeats: int, currency: str) -> list[Child]:
    titles = _titles(results, currency)
    head = [
        element("th", title, scope="col", class_="number", title=FIGURES[name].meaning)
        for name, title in titles.items()
    ]
    rows = [
        element(
            "tr",
            element("th", _label(result), scope="row"),
            [
                element(
                    "td",
                    element("span", _cell(name, result)),
                    class_="number",
                    data_label=title,
                )
                for name, title in titles.items()
            ],
        )
        for result in results
    ]
    table = element(
        "table", element("thead", element("tr", element("td"), head)), element("tbody", rows)
    )
    notes = [USUAL_MEANING] if any(each.variant.policy == USUAL for each in results) else []
    if repeats:
        notes.append(
            f"± is the 95 % confidence interval, from {format_count(repeats, 'repeat')} with "
            "similar VMs."
        )
    if repeats and len(results) > 1:
        notes.append(
            f"Colour marks a statistically significant difference from {results[0].variant.name} "
            "on the same VMs."
        )
    return [
        element(
            "div",
            table,
            class_="scroll overview results",
            tabindex="0",
            role="region",
            aria_label="Results",
        ),
        [element("p", note, class_="note") for note in notes],
    ]


def _label(result: Compared) -> list[Child]:
    """Return the name of a variant, its parameters on a line of their own."""
    values = ", ".join(f"{name} {value:g}" for name, value in result.variant.values)
    return [result.variant.policy, element("small", values) if values else None]


def _cell(name: str, result: Compared) -> Child:
    found, difference = result.measures.get(name), result.differences.get(name)
    if found is None:
        return NOTHING
    shown = FIGURES[name].shown
    return [
        element("strong", shown(found.value)),
        element("span", format_margin(name, found.margin), class_="interval")
        if found.margin
        else None,
        element("em", _signed(name, difference))
        if difference is not None and not difference.is_zero
        else None,
    ]


def _signed(name: str, difference: Estimate) -> str:
    size = FIGURES[name].shown(abs(difference.value)).replace(" %", " points")
    return f"{'+' if difference.value > 0 else '−'}{size.removeprefix('< ')}"


def _left_out(results: Sequence[Compared]) -> str:
    more = len(results) - _MOST_DRAWN
    return f"first {_MOST_DRAWN} shown; see course.csv for all" if more > 0 else ""


def _courses(results: Sequence[Compared], tariff: Tariff) -> Markup:
    """Return the charts over time, with a line for each variant."""
    drawn = results[:_MOST_DRAWN]
    axis = TimeAxis(drawn[0].course.until_s)
    is_alone = [each.variant.name for each in drawn] == [USUAL]
    names = [_AS_CONFIGURED] if is_alone else [each.variant.name for each in drawn]
    lanes = partial(lines_of, axis, names)
    pictured = [each for each in drawn if len(each.course.picture)]
    periods = max(len(each.course.migrations) for each in drawn)
    return element(
        "div",
        background(axis, [], None),
        lane("Time since start", scale(axis), "scale"),
        group(
            "Utilisation per host",
            [
                lane(
                    _AS_CONFIGURED if is_alone else _label(each),
                    heat_map(each.course, each.variant.name, alone=len(pictured) == 1),
                    "gauge",
                )
                for each in pictured
            ],
            key=[key(pictured[0].course)] if pictured else (),
        ),
        group("Hosts on", lanes([each.course.hosts_on for each in drawn], "hosts on")),
        energy_over_time(axis, drawn, tariff, lanes),
        group(
            "Migrations",
            lanes([_rate(each, periods) for each in drawn], "migrations"),
            f"per {format_duration(axis.end_s / periods)}",
        )
        if any(each.course.migrations.any() for each in drawn)
        else None,
        group(
            "Unmet CPU demand",
            lanes([_unmet(each) for each in drawn], "% of demand", "%"),
        )
        if any(_unmet(each).max() > 0.05 for each in drawn)
        else None,
        class_="timeline",
        data_end=f"{axis.end_s:g}",
    )


def _rate(result: Compared, periods: int) -> Floats:
    """Return the mean number of migrations in each of so many ``periods``; variants with few steps
    have longer ones.
    """
    migrations = result.course.migrations
    return migrations.astype(np.float64) * (len(migrations) / periods)


def _unmet(result: Compared) -> Floats:
    """Return the share of the demand that VMs did not get, in per cent."""
    course = result.course
    unmet_mhz = np.maximum(course.demand_mhz - course.granted_mhz, 0.0)
    share: Floats = 100 * unmet_mhz / np.maximum(course.demand_mhz, 1e-9)
    return share


def _without(
    noun: str, reasons: Sequence[Sequence[SharedReason]], results: Sequence[Compared]
) -> Markup | None:
    """Return the VMs that have no host, or no standby, in each of ``results``."""
    rows: list[Cells] = [
        (result.variant.name, f"{len(reason.vms):,}", ", ".join(reason.vms[:5]), reason.why)
        for result, own in zip(results, reasons, strict=True)
        for reason in own
    ]
    note = format_count(len(rows), "reason")
    return folded_table(
        f"VMs without a {noun}", note, ("Policy", "#VMs", "Examples", "Reason"), rows
    )


def _failures(results: Sequence[Compared]) -> Markup | None:
    """Return how often agents failed to decide, so that packaged policies did."""
    rows: list[Cells] = [
        (result.variant.name, f"{failure.times:,}", failure.why)
        for result in results
        for failure in result.policy_failures
    ]
    note = format_count(len(rows), "reason")
    return folded_table("Trained agent failures", note, ("Policy", "#Times", "Reason"), rows)


def _published(results: Sequence[Compared]) -> Markup | None:
    """Return the measures of published consolidation studies."""
    rows: list[Cells] = [
        (
            result.variant.name,
            *(
                FIGURES[name].shown(result.measures[name].value)
                if name in result.measures
                else NOTHING
                for name in PUBLISHED
            ),
        )
        for result in results
    ]
    headings = ("Policy", *(f"#{FIGURES[name].title} ({name.upper()})" for name in PUBLISHED))
    note = "for comparison with their results"
    return folded_table("Metrics from published studies", note, headings, rows)


def _clusters(results: Sequence[Compared], clusters: Sequence[str]) -> Markup | None:
    names = [name for name in FIGURES if any(name in m for r in results for m in r.clusters)]
    rows: list[Cells] = [
        (result.variant.name, cluster, *_shown(measures, names))
        for result in results
        for cluster, measures in zip(clusters, result.clusters, strict=True)
    ]
    headings = ("Policy", "Cluster", *(f"#{FIGURES[name].title}" for name in names))
    return folded_table("Clusters", format_count(len(rows), "row"), headings, rows, least=12)
