"""Overview of experiments under many seeds: a table of the main figures, and on demand those of
classes of VMs and a chart of each figure.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.charts.histograms import Spread, legend, spread_picture, varies
from cluster.files.reports.charts.values import short_difference, short_value, value_range
from cluster.files.reports.page import section
from cluster.tools.chaos.report.campaign import ReportedCampaign, Trials
from cluster.tools.chaos.report.findings import badge
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Judgement
from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.formatting import JUDGEMENTS, NOTHING, FigureKey, format_count
from fusion.chaos.experiment.statistics import Difference, Distribution

#: Figures that come first.
_FIRST = (
    "downtime_s",
    "service_lost_s",
    "service_availability",
    "service_error_budget_used",
    "rto_s",
    "longest_gap_s",
    "availability",
    "lost_durable_entries",
    "detection_s",
)

#: Limit of the charts of figures of classes; every figure of all VMs has one.
_MOST_OF_CLASSES = 24
_MOST_SEEDS_NAMED = 20


def overview(campaign: ReportedCampaign) -> list[Child]:
    """Return the table, with a row per figure and a column per experiment."""
    found = {
        (trials.name, each.key): each for trials in campaign.trials for each in trials.distributions
    }
    keys = _ranked(campaign.trials)
    nonzero = {key for key in keys if any(any(each.values) for each in _of(key, found))}
    silent = [key.title for key in keys if key not in nonzero and not key.pattern]
    whole = [key for key in keys if key in nonzero and not key.pattern]
    classes = [key for key in keys if key in nonzero and key.pattern]
    notes = [f"Always 0: {', '.join(silent)}."] if silent else []
    if len(campaign.trials) > 1:
        notes.append(
            f"Below each range is the difference from {campaign.trials[0].name} on the same "
            "seeds, where statistically significant (95 % confidence)."
        )
    notes += [sentence for trials in campaign.trials if (sentence := _not_passed(trials, campaign))]
    return [
        _table("Measurements", whole, campaign, found, _verdicts(campaign)),
        [element("p", note, class_="note") for note in notes],
        element(
            "details",
            _summary_of(classes),
            _table(_by_class(classes), classes, campaign, found),
        )
        if classes
        else None,
    ]


def charts(trials: Sequence[Trials]) -> Markup | None:
    """Return a folded chart of each figure that varies."""
    spreads = {key: _spreads(key, trials) for key in _ranked(trials)}
    varying = [key for key in spreads if varies(spreads[key])]
    classes = [key for key in varying if key.pattern][:_MOST_OF_CLASSES]
    if not varying:
        return None

    def chart(key: FigureKey) -> Markup:
        heading = element("summary", key.title, element("small", key.meaning))
        return element("details", heading, spread_picture(key, spreads[key]), class_="spread")

    by_class = element(
        "details",
        _summary_of(classes),
        [chart(key) for key in classes],
        class_="spread",
    )
    drawn = [chart(key) for key in varying if not key.pattern]
    return section(
        "How the seeds differ",
        [legend(), drawn, by_class if classes else None],
        "expand for a chart of each measurement",
    )


def _summary_of(keys: Sequence[FigureKey]) -> Markup:
    return element("summary", _by_class(keys), element("small", format_count(len(keys), "figure")))


def _by_class(keys: Sequence[FigureKey]) -> str:
    """Return the title of the figures that only some VMs or services have."""
    of_services = any(FIGURES[key.figure].by is FigureScope.SERVICE for key in keys)
    return f"By VM class{' and service' if of_services else ''}"


def _ranked(trials: Sequence[Trials]) -> list[FigureKey]:
    """Return all figures: the main ones first, those of classes last."""
    order = {figure: rank for rank, figure in enumerate(dict.fromkeys((*_FIRST, *FIGURES)))}
    keys = dict.fromkeys(
        FigureKey.parsed(each.key) for trial in trials for each in trial.distributions
    )
    patterns = list(dict.fromkeys(key.pattern for key in keys))
    return sorted(
        keys,
        key=lambda key: (
            bool(key.pattern),
            patterns.index(key.pattern),
            order.get(key.figure, len(order)),
        ),
    )


def _of(key: FigureKey, found: Mapping[tuple[str, str], Distribution]) -> list[Distribution]:
    return [each for (_, name), each in found.items() if name == str(key)]


def _spreads(key: FigureKey, trials: Sequence[Trials]) -> list[Spread]:
    return [
        Spread(trial.name, each)
        for trial in trials
        for each in trial.distributions
        if each.key == str(key)
    ]


def _verdicts(campaign: ReportedCampaign) -> Markup:
    """Return the first row of the table: the number of seeds per judgement."""
    cells = []
    for trials in campaign.trials:
        judged = list(trials.judgements.values())
        counts = [(each, judged.count(each)) for each in Judgement if each in judged]
        words = [badge(each, f"{count:,} {JUDGEMENTS[each].lower()}") for each, count in counts]
        cells.append(element("td", words or "no run has finished", class_="number verdicts"))
    if len(cells) == 1:
        cells.append(element("td", f"of {format_count(len(judged), 'seed')}", class_="number"))
    return element("tr", element("th", "Verdicts", scope="row"), cells)


def _not_passed(trials: Trials, campaign: ReportedCampaign) -> str:
    """Return a sentence with the seeds that did not pass."""
    troubled = [s for s, each in sorted(trials.judgements.items()) if not each.is_success]
    if not troubled:
        return ""
    of = f"{trials.name} did" if len(campaign.trials) > 1 else "Did"
    return f"{of} not pass with seeds {format_names([*map(str, troubled)], _MOST_SEEDS_NAMED)}."


def _table(
    title: str,
    keys: Sequence[FigureKey],
    campaign: ReportedCampaign,
    found: Mapping[tuple[str, str], Distribution],
    first: Markup | None = None,
) -> Markup:
    """Return a table with ``first`` and a row per key: the mean of each experiment with its range
    below, or beside it if there is one experiment.
    """
    names = [trials.name for trials in campaign.trials]
    alone = len(names) == 1
    differences = {
        (each.other, each.key): each for each in campaign.differences if each.significant
    }

    def cells(key: FigureKey) -> list[Child]:
        several = [found.get((name, str(key))) for name in names]
        if alone and several[0] is not None:
            return [
                element("strong", short_value(key, several[0].mean)),
                value_range(key, several[0]),
            ]
        return [
            _cell(key, each, differences.get((name, str(key))))
            for name, each in zip(names, several, strict=True)
        ]

    rows = [
        element(
            "tr",
            element("th", key.title, element("small", key.meaning), scope="row"),
            [element("td", cell, class_="number") for cell in cells(key)],
        )
        for key in keys
    ]
    headings = ("Mean", "Range") if alone else names
    head = [element("th", name, scope="col", class_="number") for name in headings]
    table = element(
        "table",
        element("thead", element("tr", element("td"), head)),
        element("tbody", first, rows),
        class_="alone" if alone else None,
    )
    return element(
        "div", table, class_="scroll overview", tabindex="0", role="region", aria_label=title
    )


def _cell(key: FigureKey, found: Distribution | None, difference: Difference | None) -> Child:
    if found is None:
        return NOTHING
    return [
        element("strong", short_value(key, found.mean)),
        element("small", value_range(key, found)),
        element("em", short_difference(key, difference.mean)) if difference else None,
    ]
