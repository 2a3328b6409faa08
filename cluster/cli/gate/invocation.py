"""Command line and duration of the running command, for JUnit suites without their own."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextvars import ContextVar

from cluster.files.junit import Suite, junit_text
from cluster.system import shell

_command: ContextVar[str] = ContextVar("command")
_began_s: ContextVar[float] = ContextVar("began_s")


def note_invocation(arguments: Sequence[str]) -> None:
    _command.set(shell.join(["fusion", *arguments]))
    _began_s.set(time.monotonic())


def junit_of_invocation(suites: Sequence[Suite]) -> str:
    """Return the XML of ``suites``, each with a command and a time."""
    complete = [_with_command(suite) for suite in suites]
    return junit_text(timed(complete, _began_s.get()))


def timed(suites: Sequence[Suite], began_s: float) -> list[Suite]:
    """Return ``suites``, which share the time since ``began_s`` unless any has its own."""
    if any(suite.time_s for suite in suites):
        return list(suites)
    passed_s = time.monotonic() - began_s
    return [suite._replace(time_s=passed_s / len(suites)) for suite in suites]


def _with_command(suite: Suite) -> Suite:
    if "command" in dict(suite.properties):
        return suite
    return suite._replace(properties=[*suite.properties, ("command", _command.get())])
