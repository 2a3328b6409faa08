"""Surveys of designs: within their time, with progress, and with the results so far at the end."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from cluster.cli.chaos.survey_phases import Phases
from cluster.cli.chaos.survey_years import check_years, verify
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.interrupts import first_interrupt
from cluster.cli.terminal.run_progress import RunProgress
from cluster.cli.terminal.short_names import show_hosts_of
from cluster.cli.terminal.time_limit import TimeLimit, enforced, without_interrupts
from cluster.files.datacenter.loader import load, load_overfull
from cluster.files.datacenter.room import vms_without_room
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.output_files import title_of
from cluster.simulated.runs.campaign import Nodes
from cluster.tools.survey import files
from cluster.tools.survey.analysis.services import Basis, basis_of, services_of
from cluster.tools.survey.findings.weak_spots import weak_spots
from cluster.tools.survey.result import Surveyed, SurveyResult, Verdict, nothing_tried, surveyed
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.terminal.words import span
from cluster.tools.survey.trial_count import cost_sentence, joined_sentence
from fusion.base.shared_reasons import SharedReason, sentences
from fusion.errors import InvalidInput, Refused
from fusion.hosts.chassis import notes_on_processes, with_own_links
from fusion.programs.notes import notes_on_models
from fusion.spec import Datacenter

#: Shares of the time that are left after single failures, for the forecast, and after pairs, also
#: for making findings smaller and confirming them.
_FORECAST_SHARE, _LAST_SHARE = 0.05, 0.25

#: Share of the time after pairs that the weak spots may take.
_SPOTS_SHARE = 0.7

#: Share of the time for a survey that simulated years follow.
_VERIFIED_SHARE = 0.5

#: Time after the limit in which runs end in good order.
_GRACE_S = 2.0


@dataclass(frozen=True, slots=True)
class Options:
    """Options of surveys: no shortcuts if ``exact``, and so many ``years`` if it ``verifies``.

    ``platform`` replaces that of each file. A survey that ``is_quick`` tries only deaths.
    """

    exact: bool = False
    verifies: bool = False
    years: float | None = None
    platform: str | None = None
    is_quick: bool = False
    #: Options that shorten a survey and are given, so that it doesn't suggest them.
    given: tuple[str, ...] = ()
    #: Whether a design in which not all VMs fit is kept, though not simulated, or else refused.
    keeps_overfull: bool = False


@dataclass(frozen=True, slots=True)
class Design:
    """A datacenter with services, the file or scenario that describes it, and its options."""

    source: str
    datacenter: Datacenter
    origin: files.Origin
    basis: Basis = Basis.FILE
    options: Options = field(default_factory=Options)
    #: VMs that find no host at the launch.
    homeless: tuple[SharedReason, ...] = ()
    #: Sentences on the lack of room for which a launch would refuse the file.
    shortfalls: Sequence[str] = ()
    #: Replaces the name of its file, which another design may have too.
    name: str = ""

    @property
    def title(self) -> str:
        return self.name or title_of(Path(Path(self.source).name))

    @property
    def without_room(self) -> list[str]:
        """Sentences on the ``homeless`` VMs and the ``shortfalls``."""
        return [*sentences(self.homeless, "will not start"), *self.shortfalls]

    @staticmethod
    def of(source: str, datasets: Path | None, options: Options) -> Design:
        """Read ``source``. Raises ``InvalidInput``, and ``Refused`` if not all VMs can start."""
        replaced = {"platform": options.platform} if options.platform else {}
        try:
            if options.keeps_overfull:
                loaded, shortfalls = load_overfull(source, datasets=datasets, replaced=replaced)
            else:
                loaded, shortfalls = load(source, datasets=datasets, replaced=replaced), ()
        except DatacenterFileError as error:  # without a line, it may not name its file
            name, lines = Path(source).name, str(error).splitlines()
            raise DatacenterFileError(
                it if name in it else f"{source}: {it}" for it in lines
            ) from None
        loaded = with_own_links(loaded)
        show_hosts_of(loaded)
        for note in (*notes_on_models(loaded), *notes_on_processes(loaded)):
            output.note(f"{source}: {note}")
        datacenter = services_of(loaded)
        if not datacenter.services:
            raise InvalidInput(f"{source}: no services and no running VMs; add VMs")
        origin = files.Origin(source, datacenter, bool(loaded.services), datasets, options.platform)
        homeless = vms_without_room(datacenter)
        design = Design(source, datacenter, origin, basis_of(loaded), options, homeless, shortfalls)
        if homeless and not options.keeps_overfull:
            raise Refused("\n".join(f"{source}: {sentence}" for sentence in design.without_room))
        return design


def survey_designs(
    designs: Sequence[Design], jobs: int, limit_s: float, nodes: Nodes | None = None
) -> tuple[list[Surveyed], int]:
    """Survey each of ``designs`` on ``nodes``, if given, or with so many processes, and return the
    results with an exit code.

    Designs share the time equally; what one of them does not need is left to those after it.
    """
    began_s = time.monotonic()
    with first_interrupt() as interrupted:
        limit = TimeLimit(interrupted, began_s + limit_s)
        at_once = jobs if nodes is None else nodes.jobs
        progress, found = RunProgress(at_once, limit=limit, logged=True), []
        for design in designs:
            if design.options.verifies:
                check_years(design.datacenter, design.title, limit, progress)
        for number, design in enumerate(designs):
            progress.title = design.title if len(designs) > 1 else ""
            part = limit.part(1.0 / (len(designs) - number))
            found.append(_surveyed(design, jobs, nodes, part, progress))
        output.note(f"surveyed in {span(time.monotonic() - began_s)}")
        return found, exit_code([each.result for each in found], interrupted())


def exit_code(results: Sequence[SurveyResult], stopped: bool) -> int:
    """Return the exit code for the results of all designs."""
    if stopped:
        return ExitCode.INTERRUPTED
    if any(each.verdict is Verdict.MISSED for result in results for each in result.services):
        return 1
    unverified = any(each.verification and not each.verification.years for each in results)
    incomplete = any(not each.complete or each.failed_repetitions for each in results)
    return 3 if incomplete or unverified or any(each.inconclusive for each in results) else 0


def _note_cost(design: Design) -> None:
    options = design.options
    if cost := cost_sentence(design.datacenter, is_quick=options.is_quick, given=options.given):
        output.note(f"{design.title}: {cost}")
    if not options.exact and (joined := joined_sentence(design.datacenter)):
        output.note(f"{design.title}: {joined}")


def _surveyed(
    design: Design, jobs: int, nodes: Nodes | None, limit: TimeLimit, progress: RunProgress
) -> Surveyed:
    """Survey ``design``; after an interruption, or the end of its time, return what there is."""
    if why := design.without_room:  # failures would look harmless to the VMs that do not run
        found = nothing_tried(design.datacenter, design.basis, is_quick=design.options.is_quick)
        return replace(found, result=replace(found.result, without_room=tuple(why)))
    whole, limit = limit, limit.part(_VERIFIED_SHARE if design.options.verifies else 1.0)
    try:
        with enforced(limit):
            _note_cost(design)
        with ExitStack() as stack:
            progress.begin("launch")
            launched = trials(
                design.datacenter,
                design.source,
                jobs,
                nodes,
                interrupted=limit.ended,
                exact=design.options.exact,
            )
            run = stack.enter_context(launched)
            progress.begin("planning single failures")
            with enforced(limit):
                survey = Survey(run, is_quick=design.options.is_quick)
            phases = Phases(survey, progress)
            with suppress(KeyboardInterrupt), enforced(limit, _GRACE_S):
                phases.try_singles(limit.part(1.0 - _FORECAST_SHARE))
                of_pairs = limit.part(1.0 - _LAST_SHARE)
                if survey.complete and not (survey.is_quick or of_pairs.ended()):
                    phases.show_singles(design.basis)
                    phases.try_pairs(of_pairs)
            findings = None
            with suppress(KeyboardInterrupt), enforced(limit, _GRACE_S):
                findings = phases.confirm(limit.part(_SPOTS_SHARE))
            if findings is None:
                with without_interrupts(limit):
                    survey.revise(lambda: True)
                findings = weak_spots(survey, lambda: True)
            with without_interrupts(limit):
                found = surveyed(survey, findings, design.basis)
        if not design.options.verifies:
            return found
        years = design.options.years
        verification = verify(survey, years, jobs=jobs, nodes=nodes, limit=whole, progress=progress)
        return replace(found, result=replace(found.result, verification=verification))
    except KeyboardInterrupt:
        return nothing_tried(design.datacenter, design.basis, is_quick=design.options.is_quick)
    except Refused as problem:
        raise Refused(f"{design.title}: {problem}") from None
    finally:
        progress.clear()
