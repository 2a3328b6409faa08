"""Plugin of pytest that writes the names of skipped and failed tests to files.

Several runs of pytest append to the same files, so that one list at the end has all of them.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--skipped-to", type=Path, help="append skipped tests to this file")
    parser.addoption("--failed-to", type=Path, help="append failed tests to this file")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    reports, option = terminalreporter.stats, terminalreporter.config.option
    skipped = (f"{each.nodeid}: {_reason(each)}" for each in reports.get("skipped", ()))
    failed = (each.nodeid for kind in ("failed", "error") for each in reports.get(kind, ()))
    _append(option.skipped_to, skipped)
    _append(option.failed_to, failed)


def _reason(report: pytest.TestReport) -> str:
    return report.longrepr[2].removeprefix("Skipped: ")


def _append(file: Path | None, lines: Iterable[str]) -> None:
    if file is not None:
        with file.open("a", encoding="utf-8") as stream:
            stream.writelines(f"{line}\n" for line in sorted(set(lines)))
