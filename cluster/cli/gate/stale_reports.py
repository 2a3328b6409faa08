"""Replaces the reports of an earlier command, so that they are not taken for those of this one.

The options are read from the words of the command line, since its parser may refuse them, and takes
long to import.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise, takewhile
from pathlib import Path

from cluster.api.writable_places import check_file
from cluster.cli.gate.invocation import junit_of_invocation, note_invocation
from cluster.files.junit import Status, Suite, verdict_suite
from cluster.files.output_files import Unwritten, title_of, write_text
from fusion.errors import FusionError, InvalidInput

SUMMARY_FORMAT = "fusion-chaos-summary/1"

UNFINISHED = "No result: the command was interrupted or killed, or is still running."

#: The other files of a report stay until they are replaced, since a live run cannot be made again.
_VERDICTS = ("report.html", "report.json")

#: Folder of one design in the report of a comparison.
_DESIGN = re.compile(r"design-[0-9]+")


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
        with suppress(OSError):
            if words[:2] in (["chaos", "run"], ["chaos", "compare"], ["chaos", "random"]):
                remove_experiment_report(folder)
            elif words[0] == "study":
                _remove_page(folder / "report.html")
            elif words[:2] == ["chaos", "survey"]:
                designs = (it for it in folder.glob("design-*") if _DESIGN.fullmatch(it.name))
                for each in (folder, folder / "changed", *designs):
                    _remove_survey_report(each)


def record_error(arguments: Sequence[str], verdict: str, why: str) -> None:
    """Write an error as the only case to the JUnit file of a command line, if it names one."""
    words = _words(arguments)
    file = _value(words, "--junit")
    if file is None or words[0] not in ("chaos", "validate"):
        return
    others = [word for before, word in pairwise(words) if before != "--junit"]
    with suppress(FusionError, OSError):
        # Any other word may be an experiment, after an option whose value was forgotten.
        if _is_report(file) if file.is_file() else file.suffix == ".xml":
            _check_junit(file, others)
            write_interim(file, [verdict_suite("fusion", Status.ERROR, verdict, why)])


def begin_junit(file: Path | None, inputs: Sequence[str]) -> None:
    """Make ``file`` red, if given. Raises ``InvalidInput`` if it is no place for a report."""
    if file is not None:
        _check_junit(file, inputs)
        write_interim(file, [verdict_suite("fusion", Status.ERROR, "unfinished", UNFINISHED)])


def write_interim(file: Path, suites: Sequence[Suite]) -> None:
    """Write a report that a later one may replace; streams get only the final one."""
    if _is_stream(file):
        return
    try:
        write_text(file, junit_of_invocation(suites))
    except Unwritten:  # on a full disk, no report is better than an old one
        with suppress(OSError):
            file.resolve().unlink()


def remove_experiment_report(folder: Path) -> None:
    """Remove the verdicts of experiments in ``folder``, and those that its summary lists."""
    with suppress(OSError, ValueError, LookupError, TypeError):  # there is none, or it is not ours
        document = json.loads((folder / "report.json").read_bytes())
        if not str(document["format"]).startswith("fusion-chaos-"):
            return
        for name in _VERDICTS:
            (folder / name).unlink(missing_ok=True)
        if document["format"] == SUMMARY_FORMAT:
            listed = {each["report"] for each in document["files"]}
            for inner in folder.iterdir():
                if inner.name in listed:
                    remove_experiment_report(inner)


def _remove_survey_report(folder: Path) -> None:
    """Remove the verdicts of a survey. Its experiments stay, since other commands read them."""
    if (folder / "survey.json").is_file():
        (folder / "survey.html").unlink(missing_ok=True)
        (folder / "survey.json").unlink()


def _remove_page(page: Path) -> None:
    """Remove ``page`` if it is one of our reports."""
    if not page.is_file():
        return
    from cluster.files.reports.page import is_report  # most commands replace no page

    if is_report(page.read_bytes()):
        page.unlink()


def _check_junit(file: Path, inputs: Sequence[str]) -> None:
    if not _is_stream(file) and _may_be_input(Path(os.path.realpath(file)), inputs):
        raise InvalidInput(
            f"--junit: won't overwrite {title_of(file)} because it may be an input file; specify "
            "a report file, such as junit.xml"
        )
    check_file(file, "--junit")


def _may_be_input(file: Path, inputs: Sequence[str]) -> bool:
    """Return whether the command may read ``file``, as an argument or as a trace or policy."""
    if file.suffix.lower() in (".yaml", ".yml"):
        return True
    if not file.is_file() or _is_report(file):
        return False
    return file.suffix.lower() not in (".xml", ".txt") or str(file) in map(os.path.realpath, inputs)


def _is_report(file: Path) -> bool:
    """Return whether ``file`` is empty, or JUnit XML."""
    try:
        with file.open("rb") as stream:
            start = stream.read(1000).strip()
    except OSError:
        return False
    return not start or (start.startswith(b"<") and b"<testsuite" in start)


def _is_stream(file: Path) -> bool:
    is_special = file.exists() and not file.is_file()
    return is_special or str(file).startswith(("/dev/std", "/dev/fd/", "/proc/"))


def _words(arguments: Sequence[str]) -> list[str]:
    """Return the words before ``--``, with ``--option=value`` as two."""
    own = takewhile(lambda word: word != "--", arguments)
    return [part for word in own for part in (word.split("=", 1) if word[:2] == "--" else [word])]


def _value(words: Sequence[str], option: str) -> Path | None:
    value = dict(pairwise(words)).get(option)
    return Path(value) if value else None
