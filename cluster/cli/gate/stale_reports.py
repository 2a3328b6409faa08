"""Replaces the reports of an earlier command, so that they are not taken for those of this one.

The options are read from the words of the command line, since its parser may refuse them, and takes
long to import.
"""

from __future__ import annotations

import json
import os
from collections.abc import Collection, Sequence
from contextlib import suppress
from itertools import pairwise, takewhile
from pathlib import Path

from cluster.api.writable_places import check_file
from cluster.cli.gate.invocation import junit_of_invocation, note_invocation
from cluster.files.junit import Status, Suite, verdict_suite
from cluster.files.output_files import (
    Unwritten,
    adopt_old_outputs,
    claim_file,
    is_stream,
    remove_output,
    title_of,
    write_output,
)
from cluster.files.reports import names
from fusion.errors import FusionError, InvalidInput, without_commands

SUMMARY_FORMAT = "fusion-chaos-summary/1"

UNFINISHED = "No result: the command was interrupted or killed, or is still running."


def invalidate_reports(arguments: Sequence[str]) -> None:
    """Make the JUnit file of a command line red, and remove the verdicts in its report folder.

    Places that cannot be written are left to the command, which refuses them.
    """
    note_invocation(arguments)
    words = _words(arguments)
    if "--help" in words or "-h" in words or words[:1] == ["help"]:
        return
    record_error(arguments, "unfinished", UNFINISHED)
    if (folder := _value(words, "--report")) and "--dry-run" not in words:
        with suppress(OSError, Unwritten):
            if words[:2] in (["chaos", "run"], ["chaos", "compare"], ["chaos", "random"]):
                remove_experiment_report(folder)
            elif words[0] == "study":
                _remove_verdicts(folder, [names.STUDY_PAGE], [names.STUDY_PAGE])
            elif words[:2] == ["chaos", "survey"]:
                for each in (folder, folder / "changed", *folder.glob("design-[0-9]*")):
                    _remove_verdicts(each, names.SURVEY_VERDICTS, names.SURVEY)


def record_error(arguments: Sequence[str], verdict: str, why: str) -> None:
    """Write an error as the only case to the JUnit file of a command line, if it names one."""
    words = _words(arguments)
    file = _value(words, "--junit")
    if file is None or words[0] not in ("chaos", "validate"):
        return
    with suppress(FusionError, OSError):
        # The word may be the name of an experiment, after an option whose value was forgotten.
        if file.suffix == ".xml" or file.is_file():
            _claim_junit(file)
            suite = verdict_suite("fusion", Status.ERROR, verdict, without_commands(why))
            write_interim(file, [suite])


def begin_junit(file: Path | None) -> None:
    """Make ``file`` red, if given. Raises ``FusionError`` if it is no place for a report."""
    if file is not None:
        _claim_junit(file)
        write_interim(file, [verdict_suite("fusion", Status.ERROR, "unfinished", UNFINISHED)])


def write_interim(file: Path, suites: Sequence[Suite]) -> None:
    """Write a report that a later one may replace; streams get only the final one."""
    if is_stream(file):
        return
    try:
        write_output(file, junit_of_invocation(suites))
    except Unwritten:  # on a full disk, no report is better than an old one
        remove_output(file)


def remove_experiment_report(folder: Path) -> None:
    """Remove the verdicts of experiments in ``folder``, and those that its summary lists."""
    with suppress(OSError, ValueError, LookupError, TypeError):  # there is no summary
        document = json.loads((folder / "report.json").read_bytes())
        if document["format"] == SUMMARY_FORMAT:
            listed = {each["report"] for each in document["files"]}
            for inner in folder.iterdir():
                if inner.name in listed and not inner.is_symlink():
                    remove_experiment_report(inner)
    _remove_verdicts(folder, names.EXPERIMENT_VERDICTS, names.EXPERIMENT_VERDICTS)


def _remove_verdicts(folder: Path, verdicts: Collection[str], report: Collection[str]) -> None:
    """Remove ``verdicts``. The rest of the ``report`` stays, since other commands read it."""
    adopt_old_outputs(folder, report, _note)
    for name in verdicts:
        remove_output(folder / name)


def _claim_junit(file: Path) -> None:
    if os.path.realpath(file).lower().endswith((".yaml", ".yml")):  # findings are ours, too
        raise InvalidInput(
            f"--junit: won't overwrite {title_of(file)} because it may be an input file; specify "
            "a report file, such as junit.xml"
        )
    check_file(file, "--junit")
    claim_file(file, _note)


def _note(text: str) -> None:
    from cluster.cli.terminal.output_folders import note_copies  # it imports much, and is rare

    note_copies(text)


def _words(arguments: Sequence[str]) -> list[str]:
    """Return the words before ``--``, with ``--option=value`` as two."""
    own = takewhile(lambda word: word != "--", arguments)
    return [part for word in own for part in (word.split("=", 1) if word[:2] == "--" else [word])]


def _value(words: Sequence[str], option: str) -> Path | None:
    value = dict(pairwise(words)).get(option)
    return Path(value) if value else None
