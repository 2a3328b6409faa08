"""Commands that the library runs inside a VM, or among the clients."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster.api import values
from cluster.api.errors import CommandFailed, Unreachable, WaitTimeout
from cluster.api.handles.program_records import CommandResult
from cluster.api.operations.programs import required
from cluster.api.values import Duration
from cluster.api.worlds.driver import Driver
from cluster.programs.client import SupervisorClient, SupervisorGone
from cluster.programs.commands import Command, capture
from cluster.programs.init import DATA
from cluster.programs.tail import printable
from fusion.errors import InvalidInput, NotFound
from fusion.units import format_duration

__all__ = ["CommandLine"]

#: A program with its arguments, such as ``["redis-cli", "ping"]``. It isn't run through a shell.
CommandLine = Sequence[str | os.PathLike[str]]

#: End of its output that the error of a command has.
_SHOWN_CHARACTERS = 500


def programs_folder(driver: Driver) -> Path:
    """Return the folder of the run that has the programs. Raises ``Refused``."""
    driver.check_open()
    return required(driver.run_folder, driver.name)


def execute(
    driver: Driver,
    vm: str,
    command: CommandLine,
    *,
    given: str | bytes,
    env: Mapping[str, str] | None,
    cwd: str | os.PathLike[str] | None,
    timeout: Duration,
    check: bool,
) -> CommandResult:
    """Run a command in ``vm``, or among the clients if that is empty."""
    words, timeout_s = _words(command), values.duration(timeout, "timeout")
    values.switch(check, "check")
    if not isinstance(given, str | bytes):
        raise InvalidInput(f"input: {given!r} must be a string or bytes")
    folder = "" if cwd is None else values.path(cwd, "cwd").absolute()
    if isinstance(folder, Path) and not (folder.is_dir() or (vm and folder.is_relative_to(DATA))):
        raise InvalidInput(f"cwd: {folder} is not a folder")
    wanted = Command(words, vm, _variables({} if env is None else env), str(folder))
    client = SupervisorClient(programs_folder(driver))
    try:
        captured = capture(client, wanted, os.fsencode(given), timeout_s)
    except SupervisorGone as silence:
        raise Unreachable(str(silence)) from None
    output, errors = (it.decode(errors="replace") for it in (captured.output, captured.errors))
    last = printable((errors.strip() or output.strip())[-_SHOWN_CHARACTERS:])
    wrote = f"; last output: {last}" if last else ""
    if captured.result is None:
        raise WaitTimeout(f"{words[0]!r} was killed after {format_duration(timeout_s)}{wrote}")
    code, failure = captured.result["exit_code"], captured.result["failure"]
    if code is None:
        raise NotFound(str(failure))
    if check and code:
        raise CommandFailed(f"{failure or f'{words[0]!r} exited with code {code}'}{wrote}")
    return CommandResult({"command": words, "exit_code": code, "stdout": output, "stderr": errors})


def _words(command: object) -> list[str]:
    if isinstance(command, str | bytes) or not isinstance(command, Sequence) or not command:
        raise InvalidInput(
            f"command: pass a list such as ['ls', '-l'], not {command!r}; it isn't run through a "
            "shell"
        )
    words = [os.fspath(it) if isinstance(it, os.PathLike) else it for it in command]
    for word in words:
        if not _is_text(word):
            raise InvalidInput(f"command: {word!r} is not a valid argument string")
    return words


def _variables(env: object) -> dict[str, str]:
    if not isinstance(env, Mapping):
        raise InvalidInput(f"env: pass a dictionary such as {{'LANG': 'C'}}, not {env!r}")
    for name, value in env.items():
        if not (_is_text(name) and _is_text(value)) or not name or "=" in name:
            raise InvalidInput(f"env: {name!r} must be a name without '=', with a string value")
    return dict(env)


def _is_text(value: object) -> bool:
    return isinstance(value, str) and "\0" not in value
