"""Report of one experiment, as a page without external resources."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import document, provenance, section, timers_note
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.report.blast import blast_radius
from cluster.tools.chaos.report.estate_part import explain_whole, only_in, part_note
from cluster.tools.chaos.report.findings import findings, summary
from cluster.tools.chaos.report.left_out import approximation_of, notes_on_shortcuts
from cluster.tools.chaos.report.programs import checks, logs
from cluster.tools.chaos.report.site_recoveries import site_recoveries
from cluster.tools.chaos.report.tables import tables
from cluster.tools.chaos.report.timeline import axis_of, timeline
from cluster.tools.chaos.report.user_outages import outage_table, outages_of
from cluster.tools.chaos.report.verdict_section import result_tiles, verdict_section
from fusion.chaos.experiment.evidence import Evidence
from fusion.chaos.experiment.formatting import JUDGEMENTS, FigureKey, format_count, format_seconds
from fusion.chaos.experiment.verdict import explain_waits


def page(evidence: Evidence, shown: str = "", remedies: Sequence[str] = ()) -> Markup:
    """Return the report of ``evidence``; equal evidence results in equal bytes.

    ``shown`` is the address of a page that shows the run.
    """
    experiment, run = evidence.experiment, evidence.run
    title = f"{JUDGEMENTS[evidence.verdict.judgement]}: {experiment.question}"
    outages = outages_of(run)
    timeline_note = "; ".join(filter(None, (only_in(evidence.part), _ended(evidence))))
    return document(
        title,
        element(
            "header",
            element("p", "Chaos experiment", class_="kicker"),
            element("h1", experiment.question),
            verdict_section(answer_of(evidence), remedies),
        ),
        result_tiles(evidence),
        part_note(evidence.part),
        _link(shown),
        section("Findings", findings(evidence), summary(evidence))
        if evidence.verdict.findings
        else None,
        checks(run.programs),
        section("Timeline", timeline(evidence, axis_of(evidence)), timeline_note),
        section("Outages", outage_table(run, outages, shown), format_count(len(outages), "outage"))
        if outages
        else None,
        logs(run),
        section("Recovery at another site", site_recoveries(run)) if run.site_recoveries else None,
        section("Blast radius", blast_radius(evidence.blast)),
        section("Details", tables(evidence)),
        section("How to reproduce", provenance(evidence.command, _facts(evidence))),
        timers_note(evidence.timers),
        _notes(evidence),
        _simulation_details(evidence),
    )


def _notes(evidence: Evidence) -> Markup | None:
    run = evidence.run
    notes = [*(run.programs.remarks() if run.programs else ()), explain_waits(run)]
    if run.alerts is None and run.faults and not run.why_no_alerts:
        notes.append("Alerts weren't recorded because the run didn't use Prometheus.")
    text = " ".join(filter(None, notes))
    return element("p", text, class_="note explained") if text else None


def _simulation_details(evidence: Evidence) -> Markup | None:
    """Return the shortcuts and the minor assumptions, folded."""
    keys = dict.fromkeys(FigureKey.of(finding.condition) for finding in evidence.verdict.findings)
    errors = ((key, approximation_of(key, evidence.run)) for key in keys)
    notes = [
        *(str(caveat) for caveat in evidence.caveats if caveat.is_detail),
        *filter(None, [explain_whole(evidence.part)]),
        *notes_on_shortcuts(evidence),
        *(f"{key.title}: {error}." for key, error in errors if error),
    ]
    if not notes:
        return None
    items = element("ul", [element("li", note) for note in notes])
    return element("details", element("summary", "Simulation details"), items, class_="note")


def _link(address: str) -> Markup | None:
    text = "Replay the run second by second"
    return element("p", element("a", text, href=address, class_="button")) if address else None


def _ended(evidence: Evidence) -> str:
    samples, lasts_s = evidence.run.samples, evidence.experiment.duration_s
    if not evidence.run.aborted or not samples:
        return ""
    ended, planned = format_seconds(samples[-1].at_s), format_seconds(lasts_s)
    return f"ended after {ended} of {planned}; the rest is grey"


def _facts(evidence: Evidence) -> dict[str, str]:
    digest = {"Trace digest": evidence.digest} if evidence.digest else {}
    sources = evidence.experiment.sources.items()
    return {
        "Experiment": evidence.experiment.name,
        "Datacenter": evidence.experiment.scenario,
        "Duration": format_seconds(evidence.experiment.duration_s),
        "Seed": str(evidence.seed),
        "World": str(evidence.world),
        **digest,
        **evidence.versions,
        **{f"SHA-256 of {name}": sha for name, sha in sources},
    }
