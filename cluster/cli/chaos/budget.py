"""Keeps the summary of an experiment short. ``--verbose`` has all that is left out here."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import replace

from cluster.tools.chaos.report.answer import Answer
from fusion.chaos.experiment.evidence import Judgement, Remark
from fusion.units import format_count

#: Limit of the words of a summary, with its question.
MOST_WORDS = 140

#: Length that most summaries should keep to.
USUAL_WORDS = {Judgement.PASS: 55, Judgement.FAIL: 90}

#: A text that has to be cut keeps between these numbers of words.
_SHORTEST_CUT, _LONGEST_CUT = 12, 45

_END_OF_CLAUSE = re.compile(r"(?<=[.;]) ")


def count_words(texts: Iterable[object]) -> int:
    return sum(len(str(text).split()) for text in texts)


def brief(answer: Answer, other_words: int) -> Answer:
    """Return ``answer`` without details, for a summary that has ``other_words`` beside it.

    Readers have written the faults themselves, so these go if that keeps the usual length.
    """
    short = _with_each_part(answer, lambda part: tuple(it for it in part if not it.is_detail))
    with_faults = replace(short, faults=answer.faults)
    usual_words = USUAL_WORDS.get(answer.judgement, MOST_WORDS) - other_words
    if _words(short) <= usual_words < _words(with_faults):
        return short
    return within(with_faults, MOST_WORDS - other_words)


def within(answer: Answer, most_words: int) -> Answer:
    """Return ``answer`` in ``most_words``, as far as its headline and its effects allow that.

    Caveats, notices, causes and other findings are the last to go, and are then counted.
    """
    steps = (_without_other_services, _with_counted_passes, _without_faults, _with_first_clauses)
    for step in steps:
        if _words(answer) <= most_words:
            return answer
        answer = step(answer)
    left_out: list[Remark] = []
    shortened = answer
    for part in _least_important_first(answer.judgement):
        while _words(shortened) > most_words and (remarks := getattr(answer, part)):
            left_out.append(remarks[-1])
            answer = replace(answer, **{part: remarks[:-1]})
            shortened = replace(answer, caveats=(*answer.caveats, _count_of(left_out)))
    return shortened


def _least_important_first(judgement: Judgement) -> tuple[str, ...]:
    if judgement.is_success:  # caveats can reverse it
        return "other_findings", "why", "notices", "caveats"
    if judgement is Judgement.FAIL:
        return "caveats", "notices", "why", "other_findings"
    return "caveats", "why", "other_findings", "notices"  # notices say what spoiled the run


def _words(answer: Answer) -> int:
    return count_words((answer.judgement, answer.headline, *answer.remarks()))


def _without_other_services(answer: Answer) -> Answer:
    return replace(answer, other_services=())


def _with_counted_passes(answer: Answer) -> Answer:
    others = [it for it in answer.other_findings if it.label != Judgement.PASS]
    passes = len(answer.other_findings) - len(others)
    if passes < 2:
        return answer
    counted = Remark(Judgement.PASS, f"{passes} more conditions")
    return replace(answer, other_findings=(*others, counted))


def _without_faults(answer: Answer) -> Answer:
    return replace(answer, faults=())


def _with_first_clauses(answer: Answer) -> Answer:
    def shortened(part: tuple[Remark, ...]) -> tuple[Remark, ...]:
        return tuple(replace(it, text=_first_clauses(it.text)) for it in part)

    return replace(_with_each_part(answer, shortened), headline=_first_clauses(answer.headline))


def _first_clauses(text: str) -> str:
    """Return the clauses of ``text`` up to the one that reaches ``_SHORTEST_CUT``."""
    kept: list[str] = []
    for clause in _END_OF_CLAUSE.split(text):
        if count_words(kept) >= _SHORTEST_CUT:
            break
        kept.append(clause)
    shown = " ".join(" ".join(kept).split(" ")[:_LONGEST_CUT])
    return text if shown == text else f"{shown} …"


def _count_of(left_out: list[Remark]) -> Remark:
    labels = dict.fromkeys(remark.label for remark in reversed(left_out) if remark.label)
    kinds = f" ({', '.join(labels)})" if labels else ""
    return Remark("", f"and {format_count(len(left_out), 'more line')}{kinds}")


def _with_each_part(
    answer: Answer, change: Callable[[tuple[Remark, ...]], tuple[Remark, ...]]
) -> Answer:
    return replace(
        answer,
        other_findings=change(answer.other_findings),
        effects=change(answer.effects),
        faults=change(answer.faults),
        why=change(answer.why),
        notices=change(answer.notices),
        caveats=change(answer.caveats),
        other_services=change(answer.other_services),
    )
