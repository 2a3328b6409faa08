"""``fusion observe`` in a process that needs no imports, for tests of what it shows."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import takewhile
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from pathlib import Path

from cluster.cli.main import run
from tests.support.commands.single_role import PATIENCE_S, begin_alone
from tests.support.monitoring.observe_command import path_with_grafana
from tests.support.monitoring.replays import Replay


@contextmanager
def replayed(folder: Path, record: str) -> Iterator[Replay]:
    """Show the run in the subfolder ``record`` during the block."""
    home = folder / "home"
    environment = os.environ | {"FUSION_HOME": str(home), "PATH": path_with_grafana(folder)}
    ours, theirs = Pipe(duplex=False)
    with theirs:
        command = begin_alone(_observe, folder / record, environment, theirs)
    with ours, open(ours.fileno(), encoding="utf-8", closefd=False) as output:
        try:
            document = "".join(takewhile(lambda line: line != "}\n", output)) + "}"
            yield Replay(home, json.loads(document))
        finally:
            command.terminate()
            command.join(PATIENCE_S)


def _observe(record: Path, environment: dict[str, str], output: Connection) -> None:
    os.environ.clear()
    os.environ.update(environment)
    os.dup2(output.fileno(), sys.stdout.fileno())
    sys.exit(run(["observe", str(record), "--json"]))
