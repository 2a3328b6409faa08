"""Exit codes of commands, and the errors that lead to them."""

from __future__ import annotations

from enum import IntEnum
from typing import Any

from cluster.api.errors import Unreachable
from cluster.cli import verdict_commands
from fusion.errors import Aborted, FusionError, InvalidInput, NotFound, NothingRuns, Refused


class ExitCode(IntEnum):
    """Exit codes of all commands but ``chaos``, which has those of verdicts too."""

    DONE = 0
    FAILED = 1  # it was tried and did not succeed
    BAD_INPUT = 2  # it was refused; nothing was changed
    INCONCLUSIVE = 3  # there is no answer, or only a part of it
    ABORTED = verdict_commands.ABORTED  # an error has left a command without its verdict
    UNWRITTEN = 5  # the result was printed, and a file for it could not be written
    INTERRUPTED = 130


class BrokeDown(FusionError):
    """A datacenter that was reported as up has ended without a request."""


class TasksFailed(FusionError):
    """Requests were accepted, and not all tasks succeeded; ``document`` has all of them."""

    def __init__(self, sentence: str, document: dict[str, Any]) -> None:
        super().__init__(sentence)
        self.document = document


class PlanRefused(Refused):
    """An order that was only planned would be refused; ``document`` has all checks."""

    def __init__(self, sentence: str, document: dict[str, Any]) -> None:
        super().__init__(sentence)
        self.document = document


#: ``kind`` of an error in the JSON document, and its exit code; subclasses come first.
_KINDS: tuple[tuple[type[FusionError], str, ExitCode], ...] = (
    (Aborted, "aborted", ExitCode.ABORTED),
    (BrokeDown, "broke-down", ExitCode.FAILED),
    (Unreachable, "unreachable", ExitCode.FAILED),
    (NothingRuns, "nothing-runs", ExitCode.BAD_INPUT),
    (TasksFailed, "task-failed", ExitCode.FAILED),
    (InvalidInput, "invalid-input", ExitCode.BAD_INPUT),
    (NotFound, "not-found", ExitCode.BAD_INPUT),
    (Refused, "refused", ExitCode.BAD_INPUT),
)


def kind_of(error: FusionError) -> str:
    return _entry(error)[0]


def exit_code_of(error: FusionError) -> ExitCode:
    return _entry(error)[1]


def verdict_of(error: FusionError) -> str:
    """Return the word for ``error`` in summaries and JUnit files."""
    return "refused" if exit_code_of(error) is ExitCode.BAD_INPUT else "error"


def _entry(error: FusionError) -> tuple[str, ExitCode]:
    for kind, name, code in _KINDS:
        if isinstance(error, kind):
            return name, code
    return "failed", ExitCode.FAILED
