"""Commands whose exit code 1 is a verdict, which an error must never be taken for.

This module imports nothing of the project, so that it also serves errors during the imports.
"""

from __future__ import annotations

from collections.abc import Sequence

#: First words of the commands that run experiments. Each of their errors leaves no verdict.
_EXPERIMENTS = (("chaos", "run"), ("chaos", "compare"), ("chaos", "random"), ("chaos", "survey"))

#: First words of the other commands. Their exit code 1 also stands for failures that they foresee.
_CHECKS = (
    ("sim",),
    ("replay",),
    ("study",),
    ("validate",),
    ("audit",),
    ("volume", "audit"),
    ("task", "watch"),
)

#: Exit code of such a command that has ended without a verdict.
ABORTED = 4


def runs_experiments(arguments: Sequence[str]) -> bool:
    return _begins_with_any(arguments, _EXPERIMENTS)


def gives_verdict(arguments: Sequence[str]) -> bool:
    checks_replay = "--exit" in arguments and _begins_with_any(arguments, [("observe",)])
    return checks_replay or _begins_with_any(arguments, (*_EXPERIMENTS, *_CHECKS))


def _begins_with_any(arguments: Sequence[str], commands: Sequence[tuple[str, ...]]) -> bool:
    words = tuple(word for word in arguments if word != "--")
    return any(words[: len(command)] == command for command in commands)
