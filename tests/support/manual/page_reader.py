"""A reader who takes the steps of a page in a shell, and compares the results with the page."""

from __future__ import annotations

import os
import re
import signal
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from tests.support.launches.live_launch import LAUNCH_S, SHUTDOWN_S, becomes, eventually
from tests.support.manual.page_steps import Command, Edit, Excerpt, Program, Step

#: Commands that only ask a running datacenter. A reader repeats them until it has got that far.
_QUESTION = re.compile(
    r"fusion (exec|events|([\w-]+ ){0,2}(list|show|status|history|recommendations)"
    r"|host (memory|numa|cpu|gpus)|net (top|traffic|trace))\b"
)


class Reader:
    """Works in the empty folder ``work`` below ``folder``."""

    def __init__(self, folder: Path, variables: Mapping[str, str]) -> None:
        self._folder = folder
        self._variables = variables
        self._launched = False
        self.work = folder / "work"
        self.work.mkdir()

    def follow(self, steps: Iterable[Step]) -> None:
        """Take all steps, and end a datacenter that a failed one has left running."""
        try:
            for step in steps:
                self._take(step)
        finally:
            if self._launched:
                self._problem_of(Command("fusion down --if-running"))

    def _take(self, step: Step) -> None:
        match step:
            case Command():
                self._type(step)
            case Program():
                name, runner = ("test_it.py", "-m pytest") if step.is_test else ("program.py", "")
                (self.work / name).write_text(step.source, encoding="utf-8")
                self._type(Command(f"python {runner} {name}"))
            case Excerpt():
                files = [file.read_text(encoding="utf-8") for file in self.work.glob("*.yaml")]
                assert any(step.text in text for text in files), f"no file has\n{step.text}"
            case Edit():
                file = self.work / step.file
                file.touch()
                file.write_text(step.applied_to(file.read_text("utf-8")), encoding="utf-8")

    def _type(self, command: Command) -> None:
        self._launched |= command.words.startswith("fusion up")
        if self._launched and _QUESTION.match(command.words):
            becomes(lambda: self._problem_of(command), "", LAUNCH_S)
        else:
            problem = self._problem_of(command)
            assert not problem, problem
        self._launched &= not command.words.startswith("fusion down")

    def _problem_of(self, command: Command) -> str:
        """Run ``command``, and return how its result differs from the page, if it does."""
        out, err = self._folder / "stdout", self._folder / "stderr"
        with out.open("w") as stdout, err.open("w") as stderr:
            process = subprocess.Popen(
                ["bash", "-c", command.line],
                cwd=self.work,
                env=self._variables,
                stdin=subprocess.DEVNULL,
                stdout=stdout,
                stderr=stderr,
                start_new_session=True,
            )
        try:
            if command.ends_with_ctrl_c:
                eventually(
                    f"an address from {command.words}",
                    lambda: b"http://" in out.read_bytes() or process.poll() is not None,
                    LAUNCH_S,
                )
                assert process.poll() is None, f"{command.words} has ended: {err.read_text()}"
                os.killpg(process.pid, signal.SIGINT)
            code = process.wait()
        finally:
            _end(process)
        output = err.read_text(encoding="utf-8") + out.read_text(encoding="utf-8")
        if code != command.exit_code:
            return f"{command.line}\nexited with {code}:\n{output}"
        # A launched datacenter follows the wall clock, so its times and its choices of hosts vary.
        if missing := command.not_in(output, any_numbers=self._launched):
            return f"{command.line}\ndid not print {missing}, but:\n{output}"
        return ""


def _end(process: subprocess.Popen[bytes]) -> None:
    for number in (signal.SIGTERM, signal.SIGKILL):
        if process.poll() is None:
            os.killpg(process.pid, number)
            with suppress(subprocess.TimeoutExpired):
                process.wait(SHUTDOWN_S)
