"""Short texts that chaos commands share: verdicts and lists of names."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Sequence

from cluster.cli.terminal import output
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Judgement

COLOURS = {
    Judgement.PASS: "32",
    Judgement.FAIL: "1;31",
    Judgement.INCONCLUSIVE: "33",
    Judgement.ABORTED: "1;33",
    Judgement.OBSERVED: "36",
}

#: Lists of targets name up to this number.
MOST_NAMES = 8


def judged(judgement: Judgement) -> str:
    return output.painted(judgement.value, COLOURS[judgement], sys.stdout)


def tally(judgements: Sequence[Judgement]) -> str:
    """Return the number of each judgement: ``18 pass, 2 fail``."""
    counts = Counter(judgements)
    parts = [f"{counts[each]} {judged(each)}" for each in Judgement if counts[each]]
    return ", ".join(parts) or "nothing"


def names(several: Sequence[str]) -> str:
    return format_names(several, MOST_NAMES) or "none"
