"""The dashboards that ``fusion observe`` writes for a simulated run, with its real Prometheus."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import takewhile
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from pathlib import Path

from cluster.cli.main import run
from cluster.files.datacenter import load
from cluster.simulated.runs import provenance
from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from tests.support.commands.single_role import PATIENCE_S, begin_alone
from tests.support.monitoring.grafana_queries import OpenDashboard
from tests.support.monitoring.observe_command import path_with_grafana
from tests.support.monitoring.prometheus_api import PrometheusApi


@dataclass(frozen=True, slots=True)
class Replay:
    """``document`` is the JSON of the command."""

    home: Path
    document: dict

    @property
    def prometheus(self) -> PrometheusApi:
        return PrometheusApi(self.document["prometheus_url"])

    @property
    def zero_s(self) -> float:
        """Unix time of the beginning of the run."""
        return self.document["from_ms"] / 1000

    def dashboard(
        self, name: str, until_s: float | None = None, **chosen: list[str]
    ) -> OpenDashboard:
        """Return a dashboard from the beginning of the run to an instant, or to its end."""
        file = next(self.home.rglob(f"dashboards/{name}.json"))
        to_s = self.document["to_ms"] / 1000 if until_s is None else self.zero_s + until_s
        return OpenDashboard(
            self.prometheus, json.loads(file.read_bytes()), self.zero_s, to_s, chosen
        )


def recorded(folder, content, for_s, *faults, orders=(), **options):
    """Simulate the datacenter file ``content``, and record the run in the subfolder ``run``."""
    (folder / "dc.yaml").write_text(json.dumps(content))
    request = RunRequest(load(str(folder / "dc.yaml")), for_s, **options)
    changes = [*map(AddedFault, faults), *orders]
    return record(request.with_changes(changes), folder / "run", provenance.current_origin())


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
            lines = "".join(takewhile(lambda line: line != "}\n", output))
            assert lines, "the command has printed nothing; see the captured stderr"
            yield Replay(home, json.loads(lines + "}"))
        finally:
            command.terminate()
            command.join(PATIENCE_S)
            command.kill()


def _observe(record: Path, environment: dict[str, str], output: Connection) -> None:
    os.environ.clear()
    os.environ.update(environment)
    os.dup2(output.fileno(), sys.stdout.fileno())
    sys.exit(run(["observe", str(record), "--json"]))
