"""Phases of a survey as a terminal shows them: with their progress, and an early result."""

from __future__ import annotations

import sys
from time import monotonic

from cluster.cli.terminal.run_progress import RunProgress
from cluster.cli.terminal.text import error_width, wrapped
from cluster.cli.terminal.time_limit import TimeLimit
from cluster.tools.survey.analysis.harm import Case, TrialMethod
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.analysis.trial_weights import trial_weights
from cluster.tools.survey.findings.confirmation import confirmed_weak_spots
from cluster.tools.survey.findings.weak_spots import weak_spots
from cluster.tools.survey.result import surveyed
from cluster.tools.survey.simulation.answers import check_answers
from cluster.tools.survey.survey import Finding, Survey
from cluster.tools.survey.terminal.text import early_lines
from cluster.tools.survey.terminal.words import at_most
from cluster.tools.survey.yearly.omissions import untried_pairs_s
from fusion.chaos.experiment.formatting import format_count
from fusion.errors import Refused

#: Time for which the planning of pairs shows no count, since most plans take less.
_SILENT_S = 2.0


class Phases:
    """Takes ``survey`` through single failures, pairs and confirmations, each within a limit."""

    def __init__(self, survey: Survey, progress: RunProgress) -> None:
        self._survey, self._progress = survey, progress
        self._each_s = 0.0  # wall time for a single failure: the first guess for later runs
        self._noted_s = 0.0  # last bound of the untried pairs that was shown
        self._planning_noun = ""  # step of the planning that is shown

    def try_singles(self, limit: TimeLimit) -> None:
        """Try all single failures. Raises ``Refused`` if they show nothing of the failures."""
        survey, known, began_s = self._survey, self._survey.run.known, monotonic()
        checked: set[Case] = set()

        def ended() -> bool:
            self._progress.show(len(known), len(survey.classes))
            # Each result shows only the services of the cells that its failure reaches.
            for case in [case for case in known if case not in checked]:
                check_answers(known[case])
                checked.add(case)
            return limit.ended()

        reached = map(survey.run.cells_reached, survey.singles_by_harm)
        weights = trial_weights(reached, survey.run.datacenter)
        self._progress.begin("single-failure runs", is_last=False, guess_s=0.0, weights=weights)
        survey.try_singles(ended)
        ended()
        self._each_s = (monotonic() - began_s) / max(len(known), 1)
        problems = {result.problem for result in known.values()}
        if len(problems) == 1 and "" not in problems:  # it is not due to any of the failures
            raise Refused(problems.pop())

    def show_singles(self, basis: Basis) -> None:
        """Show the result so far where progress is shown, so that pipes get only the final one."""
        if not self._progress.is_shown:
            return
        result = surveyed(self._survey, weak_spots(self._survey, lambda: True), basis).result
        self._noted_s = max(each.untried_pairs_s or 0.0 for each in result.services)
        self._progress.clear()
        for label, text in early_lines(result, self._progress.title):
            for line in wrapped(text, label, width=error_width()):
                print(line.rstrip(), file=sys.stderr, flush=True)

    def try_pairs(self, limit: TimeLimit) -> None:
        survey, seen = self._survey, -1
        began_s = monotonic()

        def ended() -> bool:
            nonlocal seen
            if survey.pairs:
                if seen < 0:
                    self._progress.begin("pairs", is_last=False, guess_s=self._each_s)
                if seen < survey.pairs_tried < survey.pairs:
                    self._note_bound()
                seen = survey.pairs_tried
                self._progress.show(seen, survey.pairs)
            elif survey.firsts and monotonic() - began_s >= _SILENT_S:
                self._show_planning()
            return limit.ended()

        self._progress.begin("planning pairs")
        survey.try_pairs(ended)

    def _show_planning(self) -> None:
        """Show how many first failures of pairs were tried alone, and then how many have pairs."""
        survey = self._survey
        if survey.firsts_tried < survey.firsts:
            noun, done, guess_s = "first-failure runs", survey.firsts_tried, self._each_s
        else:
            noun, done, guess_s = "first failures paired", survey.firsts_planned, 0.0
        if noun != self._planning_noun:
            self._planning_noun = noun
            self._progress.begin(noun, is_last=False, guess_s=guess_s)
        self._progress.show(done, survey.firsts)

    def _note_bound(self) -> None:
        """Say what the untried pairs could add whenever that has fallen to a tenth."""
        if self._noted_s < 1.0 or (bounds := untried_pairs_s(self._survey)) is None:
            return
        most_s = max(sum(each.values(), 0.0) for each in bounds.values())
        if most_s <= self._noted_s / 10:
            self._noted_s = most_s
            self._progress.note(
                f"After {format_count(self._survey.pairs_tried, 'pair')}, the rest could add at "
                f"most {at_most(most_s)} of downtime a year to any service."
            )

    def confirm(self, limit: TimeLimit) -> list[Finding]:
        """Return the findings of each weak spot, confirmed as far as the time suffices."""
        survey, known = self._survey, self._survey.run.known
        if survey.is_quick:  # exact runs would double its time
            return weak_spots(survey, limit.ended)
        self._progress.begin("confirming weak spots")
        if not self._progress.is_shown:
            return confirmed_weak_spots(survey, limit.ended)
        cases = {each.result.case for each in weak_spots(survey, limit.ended) if each.result.method}

        def ended() -> bool:
            done = sum(known[case].method is TrialMethod.EXACT for case in cases)
            if done < len(cases):
                self._progress.show(done, len(cases))
            else:  # the number of further runs depends on their results
                self._progress.begin("confirming weak spots")
            return limit.ended()

        self._progress.begin("confirmations", is_last=False, guess_s=self._each_s)
        return confirmed_weak_spots(survey, ended)
