"""Report of one or more experiments under many seeds."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from typing import Any

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import document, provenance, section, timers_note
from cluster.files.reports.tables import Cells, folded_table
from cluster.tools.chaos.report.answer import Answer
from cluster.tools.chaos.report.campaign import ReportedCampaign, Trials
from cluster.tools.chaos.report.document import plain
from cluster.tools.chaos.report.estate_part import part_note
from cluster.tools.chaos.report.findings import badge
from cluster.tools.chaos.report.overview import charts, overview
from cluster.tools.chaos.report.verdict_section import verdict_section
from fusion.chaos.experiment.evidence import Judgement
from fusion.chaos.experiment.formatting import FigureKey, format_count
from fusion.chaos.experiment.statistics import Interval

FORMAT = "fusion-chaos-seeds/1"


_PERCENTILES = {0: "#Least", 1: "#p1", 50: "#p50", 99: "#p99", 100: "#Most"}


def many_page(
    campaign: ReportedCampaign, runs: str = "", seed_answers: Mapping[str, Answer] | None = None
) -> Markup:
    """Return the page of ``campaign``; equal input results in equal bytes.

    ``runs`` is the command that shows the runs. ``seed_answers`` are answers of single seeds, by
    title.
    """
    trials = campaign.trials
    names = " vs ".join(dict.fromkeys(each.name for each in trials))
    alone = len(trials) == 1
    question = trials[0].question if alone else f"Comparison: {names}"
    subtitle = f"Chaos experiment{'' if alone else 's'} with {campaign.seeds}"
    answers = [
        section(title, verdict_section(answer)) for title, answer in (seed_answers or {}).items()
    ]
    results = section("Results", [part_note(campaign.part), overview(campaign)])
    return document(
        question,
        element("header", element("p", subtitle, class_="kicker"), element("h1", question)),
        _interrupted(campaign) if campaign.interrupted else None,
        # A comparison is answered by its table.
        [answers, results] if alone else [results, answers],
        [timers_note(timers, name) for name, timers in campaign.timers.items()],
        charts(trials),
        section("Details", [_differences(campaign), _table(trials)]),
        section("View the runs", element("pre", element("code", runs), tabindex="0"))
        if runs
        else None,
        section("How to reproduce", provenance(campaign.command, campaign.versions or {})),
    )


def _interrupted(campaign: ReportedCampaign) -> Markup:
    sentence = f"Interrupted after {campaign.seeds.removesuffix(', interrupted')}."
    return element(
        "div",
        badge(Judgement.ABORTED, "Interrupted"),
        element("p", sentence),
        class_=f"verdict {Judgement.ABORTED}",
        role="status",
    )


def many_json(campaign: ReportedCampaign) -> dict[str, Any]:
    """Return ``campaign`` as a JSON document (docs/reference/json.md)."""
    document: dict[str, Any] = plain({"format": FORMAT, **asdict(campaign)})
    document["left_out_clusters"] = document.pop("part")["left_out"]
    return document


def _differences(campaign: ReportedCampaign) -> Markup | None:
    differences = campaign.differences
    if not differences:
        return None
    rows: list[Cells] = [
        (
            (key := FigureKey.parsed(each.key)).title,
            f"{each.other} minus {each.base}",
            str(len(each.seeds)),
            key.shown_difference(each.mean),
            interval_words(key.shown_difference, each.interval),
            "yes" if each.significant else "no",
        )
        for each in differences
    ]
    headings = ("Measurement", "Difference", "#Seeds", "#Mean", "#Interval", "Significant")
    return folded_table(
        "Differences on the same seeds", format_count(len(rows), "difference"), headings, rows
    )


def _table(trials: Sequence[Trials]) -> Markup | None:
    rows: list[Cells] = []
    keys = dict.fromkeys(each.key for trial in trials for each in trial.distributions)
    for key in keys:
        shown = FigureKey.parsed(key).shown
        rows += [
            (
                FigureKey.parsed(key).title,
                trial.name,
                str(len(each.seeds)),
                shown(each.mean),
                interval_words(shown, each.interval),
                *(shown(each.percentile(percent)) for percent in _PERCENTILES),
            )
            for trial in trials
            for each in trial.distributions
            if each.key == key
        ]
    headings = ("Measurement", "Experiment", "#Seeds", "#Mean", "#Interval", *_PERCENTILES.values())
    return folded_table("All measurements", format_count(len(keys), "measurement"), headings, rows)


def interval_words(shown: Callable[[float], str], interval: Interval) -> str:
    return f"{shown(interval.low)} to {shown(interval.high)}"
