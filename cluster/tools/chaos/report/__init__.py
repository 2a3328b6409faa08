"""Reports of experiments: HTML pages, JSON, and JUnit XML for CI.

A verdict alone does not explain why an experiment failed. These modules present the evidence of
finished runs, to people and to programs, and do not influence the verdict. Start with ``page`` for
one run, and ``many`` for many seeds; ``document`` and ``junit`` write the other formats.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster.files.output_files import reported, write_output
from cluster.files.reports.page import without_shared_domain
from cluster.tools.chaos.report.campaign import ReportedCampaign, Trials
from cluster.tools.chaos.report.document import to_json
from cluster.tools.chaos.report.junit import suite_of
from cluster.tools.chaos.report.many import many_json, many_page
from cluster.tools.chaos.report.page import page
from fusion.base.host_names import HostNames
from fusion.chaos.experiment.evidence import Evidence

__all__ = ["ReportedCampaign", "Trials", "many_json", "suite_of", "to_json", "write", "write_many"]


def write(
    evidence: Evidence,
    directory: Path,
    run: str = "",
    remedies: Sequence[str] = (),
    hosts: HostNames | None = None,
) -> Path:
    """Write ``report.html`` and ``report.json`` to ``directory``; return the path of the page.

    It links to ``run``, the address of a page that shows the run, and leaves out the domain that
    all ``hosts`` share. Raises ``Unwritten``.
    """
    markup = without_shared_domain(page(evidence, run, remedies), hosts or HostNames())
    return _written(markup, to_json(evidence), directory)


def write_many(campaign: ReportedCampaign, directory: Path, markup: str = "") -> Path:
    """Write ``report.html`` and ``report.json`` for experiments under many seeds.

    ``markup`` is the page. By default, it has all figures, and the answer of no single seed.
    """
    return _written(markup or many_page(campaign), many_json(campaign), directory)


def _written(markup: str, document: Mapping[str, object], directory: Path) -> Path:
    with reported(directory):
        directory.mkdir(parents=True, exist_ok=True)
    text = json.dumps(document, ensure_ascii=False, allow_nan=False)
    write_output(directory / "report.json", text + "\n")
    path = directory / "report.html"
    write_output(path, markup)
    return path
