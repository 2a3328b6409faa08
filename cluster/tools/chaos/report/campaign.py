"""Data of a report on experiments under many seeds."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.experiment.evidence import Judgement
from fusion.chaos.experiment.formatting import format_count
from fusion.chaos.experiment.statistics import Difference, Distribution


@dataclass(frozen=True, slots=True)
class Trials:
    """Results of one experiment under many seeds: judgements by seed, and the distribution of every
    figure.
    """

    name: str
    question: str
    judgements: Mapping[int, Judgement]
    distributions: tuple[Distribution, ...]
    timers: str = ""


@dataclass(frozen=True, slots=True)
class ReportedCampaign:
    """One or more experiments under the same seeds; ``differences`` are relative to the first."""

    trials: tuple[Trials, ...]
    command: str  # repeats the experiments
    differences: tuple[Difference, ...] = ()
    versions: Mapping[str, str] | None = None
    wanted_seeds: int = 0  # seeds of each experiment; fewer ran if it was interrupted
    part: EstatePart = WHOLE  # the same for all experiments

    def with_figures(self, is_kept: Callable[[str], bool]) -> ReportedCampaign:
        """Return it with only the figures whose keys are kept."""
        trials = tuple(
            replace(each, distributions=tuple(it for it in each.distributions if is_kept(it.key)))
            for each in self.trials
        )
        differences = tuple(each for each in self.differences if is_kept(each.key))
        return replace(self, trials=trials, differences=differences)

    @property
    def interrupted(self) -> bool:
        return any(len(each.judgements) < self.wanted_seeds for each in self.trials)

    @property
    def timers(self) -> dict[str, str]:
        """Lines on timers by the names of experiments; one without a name if all are the same."""
        found = {each.name: each.timers for each in self.trials}
        return found if len(set(found.values())) > 1 else {"": self.trials[0].timers}

    @property
    def seeds(self) -> str:
        """Number of seeds in words: ``200 seeds``, ``12 of 200 seeds, interrupted``."""
        passed = [len(each.judgements) for each in self.trials]
        if not self.interrupted:
            return format_count(max(passed), "seed")
        each = f" for {format_count(len(passed), 'experiment')}" if len(passed) > 1 else ""
        return f"{', '.join(map(str, passed))} of {self.wanted_seeds:,} seeds{each}, interrupted"
