"""Comparison of policies and of decisions that are written in Python, for notebooks and scripts."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Mapping
from pathlib import Path

from cluster.files.output_files import claim
from cluster.files.reports.names import POLICY_STUDY
from cluster.studies.comparison import Compared, Comparison, Request
from cluster.studies.policies import PolicyRunner
from cluster.studies.report.writing import write_report
from fusion.studies.draws import why_all_equal
from fusion.studies.engine import run
from fusion.studies.estate import Estate
from fusion.studies.result import Result
from fusion.studies.state import Decisions
from fusion.studies.variants import Variant


def compare(
    estate: Estate,
    until_s: float,
    decisions: Mapping[str, str | Callable[[Estate], Decisions]],
    *,
    repeats: int = 4,
    jobs: int = 1,
    report: str | Path | None = None,
) -> list[Compared]:
    """Return the measures of each of ``decisions``, by their names, and the differences from the
    first one.

    A text names a policy of ``fusion study``. Anything else is called with the estate, as classes
    of decisions are. Each repeat has other VMs like those of the estate, for confidence intervals;
    if these could not differ, there are none.
    ``report`` is a folder for the page and the tables of ``fusion study --report``. Raises the
    error of the first run that fails.
    """

    def runner(
        variant: Variant, estate: Estate, until_s: float, *, pue: float, utilisation: bool
    ) -> Result:
        chosen = decisions[variant.policy]
        if isinstance(chosen, str):
            variant, by_name = Variant(chosen), PolicyRunner()
            return by_name(variant, estate, until_s, pue=pue, utilisation=utilisation)
        return run(estate, until_s, chosen(estate), pue=pue, utilisation=utilisation)

    why_none = why_all_equal(estate) if repeats else ""
    request = Request(
        estate=estate,
        until_s=until_s,
        variants=tuple(map(Variant, decisions)),
        runner=runner,
        repeats=0 if why_none else repeats,
        pue=1.0 if estate.settings is None else estate.settings.pue,
        pictures=report is not None,
        notes=(*estate.notes, *([f"no confidence intervals: {why_none}"] if why_none else [])),
    )
    if report is not None:
        claim(Path(report), POLICY_STUDY, warnings.warn)
    comparison = Comparison(request)
    for _ in comparison.advance(jobs):
        if comparison.failures:
            raise comparison.failures[0].problem
    results = comparison.results()
    if report is not None:
        folder = Path(report)
        folder.mkdir(parents=True, exist_ok=True)
        write_report(request, results, " ".join(sys.argv), folder)
    return results
