"""The answers of many seeds: one in full, and what the others add to it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.cli.chaos.summary import remark_lines
from cluster.cli.chaos.words import judged
from cluster.cli.terminal.text import paragraph
from cluster.tools.chaos.simulated.seeds import SeedOutcome
from fusion.chaos.experiment.evidence import Judgement, Remark
from fusion.health.accounts.words import format_causes, main_phase
from fusion.health.vm_fates.words import format_reasons

#: Judgements in the order in which one of them determines the exit code of many runs.
WORST = (
    Judgement.ABORTED,
    Judgement.FAIL,
    Judgement.INCONCLUSIVE,
    Judgement.OBSERVED,
    Judgement.PASS,
)

#: Seeds that did not pass, and notices of other seeds, are listed up to this number.
MOST_LISTED = 10


def telling_seed(outcomes: Sequence[SeedOutcome]) -> SeedOutcome:
    """Return the first seed with the worst judgement. If all succeed, it is the most harmful."""
    first = min(outcomes, key=lambda each: WORST.index(each.verdict.judgement))
    if not first.verdict.judgement.is_success:
        return first

    def doubt(outcome: SeedOutcome) -> tuple[int, int, float]:
        answer = outcome.answer
        lost_s = answer.account.lost_s if answer.account else 0.0
        return len(answer.vms_down), len(answer.caveats), lost_s

    alike = (each for each in outcomes if each.verdict.judgement is first.verdict.judgement)
    return max(alike, key=doubt)


def seed_lines(outcomes: Sequence[SeedOutcome]) -> Iterator[str]:
    if not outcomes:
        return
    telling = telling_seed(outcomes)
    yield from _headline(telling)
    yield from remark_lines(telling.answer.remarks(), depth=4)
    others = [each for each in outcomes if each is not telling]
    yield from _other_failures(telling, others)
    yield from remark_lines(_vms_left_down(outcomes))
    first_seeds: dict[Remark, int] = {}
    for outcome in others:
        for notice in outcome.answer.notices:
            if notice not in telling.answer.notices:
                first_seeds.setdefault(notice, outcome.seed)
    notices = [Remark(f"seed {seed}", str(notice)) for notice, seed in first_seeds.items()]
    yield from remark_lines(notices[:MOST_LISTED])
    if more := notices[MOST_LISTED:]:
        yield f"  and {len(more)} more like this; use --junit to get them all"


def _vms_left_down(outcomes: Sequence[SeedOutcome]) -> list[Remark]:
    """Return a remark on the VMs that are still down under any of several seeds."""
    harmful = [each.answer.vms_down for each in outcomes if each.answer.vms_down]
    if not harmful or len(outcomes) == 1:
        return []
    vms = format_reasons([fate for fates in harmful for fate in fates])
    seeds = f"in {len(harmful):,} of {len(outcomes):,} seeds"
    return [
        Remark(
            "still down", f"{seeds}: {vms}; measurements only cover the time until the run ended"
        )
    ]


def _other_failures(telling: SeedOutcome, others: Sequence[SeedOutcome]) -> Iterator[str]:
    """Yield the seeds that did not pass, with their causes where the main one is new."""
    failures = [each for each in others if not each.verdict.judgement.is_success]
    listed = failures[: MOST_LISTED - 1]
    known = {main_phase(telling.answer.account).cause} if telling.answer.account else set()
    for outcome in listed:
        yield from _headline(outcome)
        account = outcome.answer.account
        if account is not None and (cause := main_phase(account).cause) not in known:
            known.add(cause)
            yield from remark_lines([Remark("why", format_causes(account))], depth=4)
    if more := len(failures) - len(listed):
        yield f"  and {more} more"


def _headline(outcome: SeedOutcome) -> Iterator[str]:
    label = f"  seed {outcome.seed} {judged(outcome.verdict.judgement)}: "
    return paragraph(outcome.answer.headline, label, indent=4)
