"""Findings as they hold on the real platform, which can do worse than the run has measured.

``verdict`` passes each finding through ``on_real_platform``. Its value stays the measured one.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fusion.chaos.experiment.deciding import counted_accounts
from fusion.chaos.experiment.elections import election_in
from fusion.chaos.experiment.evidence import Finding, Judgement, Run
from fusion.chaos.experiment.figures import FIGURES
from fusion.chaos.experiment.formatting import format_measured, format_seconds, key_of
from fusion.chaos.experiment.hypotheses import AT_END
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.limits.table import KNOWN_LIMITS
from fusion.chaos.experiment.margins import Margin, margins_of
from fusion.chaos.experiment.spec import Experiment, Hypothesis
from fusion.spec import Datacenter


def on_real_platform(
    finding: Finding, experiment: Experiment, run: Run, site: Datacenter
) -> Finding:
    """Count the election of an HA master, and leave a pass open that a known limit could end."""
    finding = with_election(finding, run, site)
    if finding.judgement is not Judgement.PASS:
        return finding
    question = Question(finding, run, site, experiment.faults)
    doubt = next((text for limit in KNOWN_LIMITS for text in limit(question)), "")
    if not doubt:
        return finding
    sentence = f"{finding.sentence.removesuffix('.')}, but {doubt}."
    return replace(finding, judgement=Judgement.INCONCLUSIVE, sentence=sentence)


def with_election(finding: Finding, run: Run, site: Datacenter) -> Finding:
    """Judge an outage that waited for an HA restart as if the lost host had been the master."""
    if host := _master_at_end(finding, run, site):
        sentence = f"Held at the end, but not if {host} is the HA master."
        return replace(finding, judgement=Judgement.FAIL, sentence=sentence)
    worst = _worst_election(finding, list(margins_of(finding, run, site)))
    if worst is None:
        return finding
    judgement = Judgement.FAIL if worst.spare_s < 0.0 else finding.judgement
    condition, if_master = finding.condition, f"if {worst.election.host} is the HA master"
    if isinstance(finding.of, Hypothesis):
        possible_s = finding.of.tolerance_s - worst.spare_s
        measured = format_seconds(possible_s - worst.election.lost_s)
        lasted = f"for {measured}, or up to {format_seconds(possible_s)} {if_master}"
        held = f"Held; it failed {lasted}, which is within tolerance."
        sentence = held if judgement is Judgement.PASS else f"Did not hold {lasted}."
        return replace(finding, judgement=judgement, sentence=sentence)
    if FIGURES[condition.figure].unit == "s":
        possible = f"or up to {format_measured(condition.bound - worst.spare_s, condition)}"
    else:
        possible = f"not counting {format_seconds(worst.election.lost_s)} more downtime"
    sentence = finding.sentence.replace(" (expected", f", {possible} {if_master} (expected", 1)
    return replace(finding, judgement=judgement, sentence=sentence)


def _master_at_end(finding: Finding, run: Run, site: Datacenter) -> str:
    """Return the host whose loss as the master would still break a hypothesis on the end."""
    of, condition = finding.of, finding.condition
    if not isinstance(of, Hypothesis) or of.when not in AT_END:
        return ""
    values = ((sample.at_s, sample.values.get(key_of(condition))) for sample in run.samples)
    broken_s = [at_s for at_s, value in values if value is not None and not condition.holds(value)]
    if finding.judgement is not Judgement.PASS or not broken_s:
        return ""
    for account, _ in counted_accounts(finding, run):
        last = account.outages()[-1]
        election = election_in(last, run.recoveries, site.platform)
        if last.phases[0].from_s <= broken_s[-1] and broken_s[-1] + election.lost_s > run.lasted_s:
            return election.host
    return ""


def _worst_election(finding: Finding, margins: Sequence[Margin]) -> Margin | None:
    """Return the smallest margin, if an election is part of it and its outage has ended."""
    worst = min(margins, key=lambda margin: margin.spare_s, default=None)
    if worst is None or not worst.election.lost_s or finding.judgement is Judgement.INCONCLUSIVE:
        return None
    is_measured_failure = finding.judgement is Judgement.FAIL
    has_own_words = worst.account.is_open or isinstance(finding.of, Hypothesis)
    return None if is_measured_failure and has_own_words else worst
