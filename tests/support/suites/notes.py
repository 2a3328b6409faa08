"""Plugin of pytest that writes to files what the summary of a suite needs to know of one run."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

SELECTED, SKIPPED, FAILED = "selected.txt", "skipped.txt", "failed.txt"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--notes-to", type=Path, help="folder for lists of skipped and failed tests")


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any, error: object) -> None:
    if error is not None:
        append_once(node.config, FAILED, ["a worker has crashed, so further cases have not run"])


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    reports, config = terminalreporter.stats, terminalreporter.config
    skipped = {f"{each.nodeid}: {_reason(each)}" for each in reports.get("skipped", ())}
    failed = {each.nodeid for kind in ("failed", "error") for each in reports.get(kind, ())}
    if not hasattr(config, "workerinput"):
        append_once(config, SKIPPED, sorted(skipped))
        append_once(config, FAILED, sorted(failed))


def append_once(config: pytest.Config, name: str, lines: Iterable[str]) -> None:
    """Append to a file of the notes. Of the workers, which all collect, only the first one does."""
    folder = config.option.notes_to
    if folder and getattr(config, "workerinput", {}).get("workerid", "gw0") == "gw0":
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / name).open("a", encoding="utf-8") as stream:
            stream.writelines(f"{line}\n" for line in lines)


def read(folder: Path, name: str) -> list[str]:
    file = folder / name
    return file.read_text(encoding="utf-8").splitlines() if file.exists() else []


def _reason(report: pytest.TestReport) -> str:
    return report.longrepr[2].removeprefix("Skipped: ")
