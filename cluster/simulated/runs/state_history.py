"""State history of a simulated run."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from types import TracebackType
from typing import Any

from cluster.files.datacenter_json import to_json
from cluster.roles.gateway.log import KEPT_S
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.world_recorder import WorldRecorder
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.state_history.history_file import HistoryFileWriter
from cluster.telemetry.state_history.recorder import about
from cluster.telemetry.state_history.settings import settings
from cluster.telemetry.state_history.stopped_hosts import SitePower

#: Most frames of a run. Longer runs have fewer in a second.
MOST_FRAMES = 3600

#: Requests of clients have to be read before the gateway sums them.
_LONGEST_PERIOD_S = KEPT_S / 2


class HistoryObserver:
    """Observer that writes the history file of a run."""

    def __init__(
        self, folder: Path, request: RunRequest, more: Mapping[str, Any] | None = None
    ) -> None:
        """Record the run of ``request``; the page gets ``more`` with its constant facts."""
        self._datacenter = request.datacenter
        self._period_s = min(max(1.0, request.for_s / MOST_FRAMES), _LONGEST_PERIOD_S)
        self._due_s, self._sampled_s = 0.0, -1.0
        self._end_s = request.for_s
        facts = {
            **about(request.datacenter, "recorded run"),
            **_choices(request),
            "planned": request.for_s,
            **(more or {}),
        }
        self.history_file = HistoryFileWriter(folder, facts)
        self._recorder = WorldRecorder(request.datacenter)
        self._world: SimulatedWorld | None = None
        self._power = SitePower(request.datacenter.name)

    def __enter__(self) -> HistoryObserver:
        self.history_file.__enter__()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._recorder.accounts.note_change(self._sampled_s)
        self.history_file.amend(self._recorder.catch_up())
        self.history_file.__exit__(kind, error, trace)

    def go_on(self, folder: Path, request: RunRequest, facts: Mapping[str, str]) -> None:
        """Continue in ``folder`` with a copy of the history file; the page gets other ``facts``."""
        self.history_file.about |= {**_choices(request), **facts}
        self.history_file.go_on(folder)

    def observe(self, world: SimulatedWorld) -> None:
        """Take a sample if one is due."""
        if self._world is not world:
            self._world = world
            # A skip sums the requests of clients, so their gaps have to be read before.
            world.skipping.follow(lambda _: self._sample(world))
        if world.loop.now_s >= self._due_s or world.loop.now_s == self._end_s:
            self._sample(world)

    def _sample(self, world: SimulatedWorld) -> None:
        now_s = world.loop.now_s
        if now_s == self._sampled_s or self.history_file.problem is not None:
            return
        self._sampled_s = now_s
        self._due_s = now_s + self._period_s * 0.999
        sample = self._recorder.sample(world)
        sample.frame = self._power.shown(sample.frame, sample.patch.tables.get("faults", {}))
        self.history_file.add(sample)


def _choices(request: RunRequest) -> dict[str, Any]:
    """Return the facts that tell runs of one datacenter apart: settings, and later changes."""
    return {
        "settings": _settings(request),
        "changes": [[change.at_s, str(change)] for change in request.changes],
    }


def _settings(request: RunRequest) -> dict[str, str]:
    """Return all settings of ``request``. Hosts and VMs are only counted."""
    datacenter = request.datacenter
    long = {"hosts": datacenter.hosts, "vms": datacenter.vms, "clients": datacenter.clients}
    rest = replace(datacenter, hosts=(), host_history=None, vms=(), clients=())
    found = settings({**to_json(rest), **long})
    if request.aimed_faults:
        found["faults"] = "aimed at migrations and standbys"
    if request.changes:
        found["changes"] = "; ".join(f"{each} at {each.at_s:g} s" for each in request.changes)
    every_s = request.orders_every_s
    found["random operations"] = f"every {every_s:g} s" if every_s is not None else "none"
    return found
