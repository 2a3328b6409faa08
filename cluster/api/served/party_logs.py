"""Logs of a simulated datacenter in one process, with a file for each party as a live one has."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path

from cluster.live.actors import logs
from cluster.live.run.log_files import RotatedLog
from cluster.runtime.parties import LAUNCHER, SITE_MARK
from cluster.simulated.time.party import PARTY


def write_to(runs: Mapping[str, Path]) -> None:
    """Write all log lines of this process to the folders of the ``runs`` of its sites, by name."""
    logs.write_to(next(iter(runs.values())) / "logs", LAUNCHER)
    root = logging.getLogger()
    root.handlers = [_ByParty(root.handlers[0], runs)]


class _ByParty(logging.Handler):
    """Passes lines of no party to the handler of the ``launcher``."""

    def __init__(self, launcher: logging.Handler, runs: Mapping[str, Path]) -> None:
        super().__init__()
        self._launcher = launcher
        self._runs = runs
        self._files: dict[str, logging.Handler] = {}

    def emit(self, record: logging.LogRecord) -> None:
        party = PARTY.get()
        if party is None:
            self._launcher.handle(record)
            return
        name, _, site = party.name.partition(SITE_MARK)
        if party.name not in self._files:
            run = self._runs.get(site) or next(iter(self._runs.values()))
            self._files[party.name] = RotatedLog(run / "logs" / f"{name}.jsonl")
            self._files[party.name].setFormatter(self._launcher.formatter)
        if isinstance(record.msg, dict):
            record.msg["process"] = name
        self._files[party.name].handle(record)
