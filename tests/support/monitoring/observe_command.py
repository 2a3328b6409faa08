"""``fusion observe`` as a process, with a stand-in for Grafana."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any

from cluster.live.run.run_state import RecordedProcess
from cluster.system.processes import listed
from tests.live import planted_grafana


def path_with_grafana(folder: Path) -> str:
    """Put the stand-in into ``folder``, and return a ``PATH`` that has it."""
    grafana = folder / "bin" / "grafana"
    grafana.parent.mkdir(exist_ok=True)
    grafana.write_text(f"#!{sys.executable}\n{Path(planted_grafana.__file__).read_text()}")
    grafana.chmod(0o755)
    return f"{grafana.parent}{os.pathsep}{os.environ['PATH']}"


def programs_in(home: Path) -> list[RecordedProcess]:
    """Return the processes whose arguments name a folder of ``fusion observe`` in ``home``."""
    found = [each for each in listed() if f"{home}/.observe/" in each.command]
    return [RecordedProcess(each.pid, each.started, each.command) for each in found]


class Observing:
    """The running command."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    @cached_property
    def document(self) -> Any:
        """Its JSON document, once it is printed."""
        assert self.process.stdout is not None
        lines = []
        for line in self.process.stdout:
            lines.append(line)
            if line == "}\n":
                return json.loads("".join(lines))
        raise AssertionError(self.end())

    def end(self, number: signal.Signals | None = None) -> tuple[int, str]:
        """Send a signal, if one is given; return the exit code and the rest of the messages."""
        if number is not None:
            self.process.send_signal(number)
        assert self.process.stderr is not None
        return self.process.wait(60), self.process.stderr.read()


@contextmanager
def observing(home: Path, *words: str, **variables: str) -> Iterator[Observing]:
    """Run ``fusion observe --json`` during the block at most."""
    entry = "from cluster.cli.entry import main; main()"
    with subprocess.Popen(
        [sys.executable, "-c", entry, "observe", *words, "--json"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env={**os.environ, "FUSION_HOME": str(home), **variables},
    ) as process:
        try:
            yield Observing(process)
        finally:
            process.terminate()
