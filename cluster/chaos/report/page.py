"""Report of one experiment, as a page without external resources."""

from __future__ import annotations

import base64
import hashlib
from collections.abc import Mapping
from importlib.resources import files

from cluster.chaos.report.blast import blast_radius
from cluster.chaos.report.charts.elements import Child, Markup, element, joined
from cluster.chaos.report.findings import findings, measures, summary, verdict, warnings
from cluster.chaos.report.phases import stacked
from cluster.chaos.report.site_recoveries import site_recoveries
from cluster.chaos.report.tables import tables
from cluster.chaos.report.timeline import axis_of, timeline
from fusion.experiment.evidence import Evidence
from fusion.experiment.formatting import JUDGEMENTS, format_count, format_seconds


def page(evidence: Evidence, shown: str = "") -> Markup:
    """Return the report of ``evidence``; equal evidence results in equal bytes.

    ``shown`` is the address of a page that shows the run.
    """
    experiment, run = evidence.experiment, evidence.run
    title = f"{JUDGEMENTS[evidence.verdict.judgement]}: {experiment.question}"
    recovered = format_count(len(run.recoveries), "VM")
    return document(
        title,
        verdict(evidence),
        warnings(evidence),
        measures(evidence),
        _link(shown),
        section("Findings", findings(evidence), summary(evidence))
        if evidence.verdict.findings
        else None,
        section("Timeline", timeline(evidence, axis_of(evidence)), _ended(evidence)),
        section("Recovery of each VM", stacked(run.recoveries), recovered)
        if run.recoveries
        else None,
        section("Recovery at another site", site_recoveries(run)) if run.site_recoveries else None,
        section("Blast radius", blast_radius(evidence.blast)),
        section("In detail", tables(evidence)),
        section("To repeat it", provenance(evidence.command, _facts(evidence))),
    )


def _link(address: str) -> Markup | None:
    text = "See the datacenter second by second"
    return element("p", element("a", text, href=address)) if address else None


def _ended(evidence: Evidence) -> str:
    looks, lasts_s = evidence.run.looks, evidence.experiment.duration_s
    if not evidence.run.aborted or not looks:
        return ""
    ended, planned = format_seconds(looks[-1].at_s), format_seconds(lasts_s)
    return f"ended after {ended} of {planned}; the rest is grey"


def document(title: str, *content: Child, more_style: str = "") -> Markup:
    """Return a page with the style and script of all reports, and pictures that it contains. It
    loads nothing else.
    """
    style, script = _resource("page.css") + more_style, _resource("cursor.js")
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    policy = (
        f"default-src 'none'; img-src data:; style-src 'unsafe-inline'; "
        f"script-src 'sha256-{digest}'"
    )
    return Markup(
        "<!doctype html>\n"
        '<html lang="en"><head><meta charset="utf-8">'
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        '<meta name="color-scheme" content="light dark">'
        f"{element('title', title)}<style>{style}</style></head>\n"
        f"<body>{element('main', *content)}<script>{script}</script></body></html>\n"
    )


def section(title: str, content: Child, note: str = "") -> Markup:
    heading = element("h2", title, element("small", note) if note else None)
    return element("section", heading, content, aria_label=title)


def provenance(command: str, facts: Mapping[str, str]) -> Markup:
    """Return the command that repeats the experiment, and the versions behind its result."""
    rows = [
        element("div", element("dt", name), element("dd", fact)) for name, fact in facts.items()
    ]
    return joined(
        [
            element("pre", element("code", command), tabindex="0"),
            element("dl", rows, class_="provenance"),
        ]
    )


def _facts(evidence: Evidence) -> dict[str, str]:
    digest = {"Digest of the trace": evidence.digest} if evidence.digest else {}
    sources = evidence.experiment.sources.items()
    return {
        "Seed": str(evidence.seed),
        "World": str(evidence.world),
        **digest,
        **evidence.versions,
        **{f"SHA-256 of {name}": sha for name, sha in sources},
    }


def _resource(name: str) -> str:
    return files(__package__).joinpath(name).read_text(encoding="utf-8")
