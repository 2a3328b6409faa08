"""Commands of the demonstration, which run in a temporary folder with a home of their own.

So they cannot touch a datacenter or a saved state of the user.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from cluster.cli.terminal import output
from cluster.cli.terminal.interrupts import stop_signals
from cluster.runtime.children import python_command
from cluster.system import children, resources, sessions, shell, signals
from fusion.errors import FusionError

_POLL_S = 0.05

#: Longest wait without a line, so that nobody wonders whether the demo is stuck.
_QUIET_S = 5.0

#: Added to the nice value of a command in the background, as ``nice`` does.
_NICENESS = 10


class Command:
    """A started command, whose standard output goes to a file."""

    def __init__(self, words: Sequence[str], process: subprocess.Popen[bytes], file: Path) -> None:
        self.line = shell.join(["fusion", *words])
        self.process = process
        self._file = file

    @property
    def is_running(self) -> bool:
        return self.process.poll() is None

    @property
    def output(self) -> str:
        return self._file.read_text(encoding="utf-8", errors="replace")


class Commands:
    """Runs commands in ``folder``. Its waits raise ``KeyboardInterrupt`` once ``is_stopped``."""

    def __init__(self, folder: Path, is_stopped: Callable[[], bool]) -> None:
        self.folder = folder
        self._is_stopped = is_stopped
        self._started: list[Command] = []
        self._variables = {**os.environ, "FUSION_HOME": str(folder / "home")}
        self._variables.pop("RAY_ADDRESS", None)
        self._said_s = time.monotonic()
        self._is_animated = False  # a command is drawing progress bars

    def say(self, text: str, *, is_bold: bool = False) -> None:
        """Print ``text`` at once."""
        print(output.painted(text, "1" if is_bold else "", sys.stdout), flush=True)
        self._said_s = time.monotonic()

    def show(self, *words: str) -> None:
        """Print a command as a user would type it."""
        self.say(f"$ {shell.join(['fusion', *words])}", is_bold=True)

    def run(self, *words: str) -> None:
        """Show and run a command, with all its output. Raises ``FusionError`` if it fails."""
        self.show(*words)
        self._wait(self._start(words, stdout=None, env=self._variables))
        self._said_s = time.monotonic()

    def excerpt(self, *words: str, lines: str, shows_progress: bool = False) -> None:
        """Show and run a command, and print its lines that begin with the pattern ``lines``."""
        self.show(*words)
        self.say_lines(self.output_of(*words, shows_progress=shows_progress), lines)

    def say_lines(self, text: str, beginning: str) -> None:
        """Print the lines of ``text`` that begin with the pattern ``beginning``."""
        for line in lines_of(text, beginning):
            self.say(line)

    def output_of(self, *words: str, shows_progress: bool = False) -> str:
        """Run a command, and return its result. Raises ``FusionError`` if it fails."""
        command = self._start(words, stderr=None) if shows_progress else self._start(words)
        self._is_animated = shows_progress and output.watched(output.error_console())
        self._wait(command)
        if self._is_animated:
            self._is_animated, self._said_s = False, time.monotonic()
        return command.output

    def start_in_background(self, *words: str) -> Command:
        """Start a command that leaves the processors to others."""
        command = self._start(words)
        resources.lower_priority_of(command.process.pid, _NICENESS)
        return command

    def sleep(self, duration_s: float) -> None:
        end_s = time.monotonic() + duration_s
        while not self._is_stopped():
            now_s = time.monotonic()
            if now_s >= end_s:
                return
            if now_s - self._said_s >= _QUIET_S and not self._is_animated:
                self.say("  still working ...")
            time.sleep(_POLL_S)
        raise KeyboardInterrupt

    def close(self) -> None:
        """End all commands, and then their datacenter. Further signals do not interrupt this."""
        self._is_stopped = lambda: False
        running = [each.process for each in self._started if each.is_running]
        for process in running:
            with suppress(ProcessLookupError):
                signals.send(process.pid, signals.TERMINATE)
        for process in running:
            process.wait()
        if any(self.folder.glob("home/*/run.json")):
            self.output_of("down", "--if-running")

    def _start(self, words: Sequence[str], **options: Any) -> Command:
        file = self.folder / f"output-{len(self._started) + 1}.txt"
        with file.open("wb") as opened:
            usual = {
                "stdout": opened,
                "stderr": opened,
                "env": {**self._variables, "PYTHONIOENCODING": "utf-8"},
            }
            process = children.start(
                python_command("cluster.cli.entry", *words),
                children.Separation.NO_CTRL_C,  # ``close`` ends them in order
                stdin=subprocess.DEVNULL,
                cwd=self.folder,
                **(usual | options),
            )
        self._started.append(Command(words, process, file))
        return self._started[-1]

    def _wait(self, command: Command) -> None:
        while command.is_running:
            self.sleep(_POLL_S)
        if command.process.returncode != 0:
            raise failure_of(command)


def lines_of(text: str, beginning: str) -> list[str]:
    """Return the lines of ``text`` that begin with the pattern ``beginning``."""
    return [line for line in text.splitlines() if re.match(beginning, line)]


def failure_of(command: Command) -> FusionError:
    """Return the error for a command that has ended in an unexpected way."""
    problem = f"'{command.line}' exited with code {command.process.returncode}"
    last_line = command.output.strip().rpartition("\n")[2].removeprefix("error: ")
    return FusionError(f"{problem}: {last_line}" if last_line else problem)


@contextmanager
def temporary_commands() -> Iterator[Commands]:
    """Yield commands that leave nothing running. Their folder stays only after a failure."""
    sessions.kill_descendants_at_exit()
    folder = Path(tempfile.mkdtemp(prefix="fusion-demo-"))
    is_kept = False
    with stop_signals() as is_stopped:
        commands = Commands(folder, is_stopped)
        try:
            try:
                yield commands
            finally:
                commands.close()
        except FusionError as failure:
            is_kept = True
            raise FusionError(f"{failure}; the demo's logs are in {folder}") from failure
        finally:
            if not is_kept:
                shutil.rmtree(folder, ignore_errors=True)
