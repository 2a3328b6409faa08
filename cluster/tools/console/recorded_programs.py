"""Tables of real programs for a record that no console has sampled, from the logs in it."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cluster.programs.logs import Entry, read_log
from cluster.programs.places import ProgramPlaces
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from cluster.tools.console.programs import kind_of_failure, shortened
from cluster.tools.console.upgrades.events import typed_program_event

#: Lines of all VMs together; of each VM, the last ones are taken.
MOST_LINES = 20_000

#: States of programs after the events of the supervisor.
_STATES = {
    **{"started": "starting", "ready": "ready", "ended": "ended"},
    **{"terminated": "stopping", "paused": "paused", "off": "off"},
}


def with_programs(document: dict[str, Any], folder: Path) -> dict[str, Any]:
    """Return the document of the run in ``folder``, with its programs if it lacks them."""
    places = ProgramPlaces(folder)
    if "programs" in document["tables"] or not places.exist:
        return document
    tables = _Tables()
    for event in read_log(places.events):
        tables.add(typed_program_event(event))
    vms = [file.stem for file in sorted(places.log("any").parent.glob("*.jsonl"))]
    lines = [
        (entry["at_s"], entry["at_s"], vm, shortened(entry["text"]))
        for vm in vms
        for entry in deque(read_log(places.log(vm)), MOST_LINES // len(vms))
    ]
    return document | {
        "tables": document["tables"] | tables.patch.tables,
        "logs": document["logs"] | {"program_lines": sorted(lines, key=lambda line: line[0])},
    }


class _Tables:
    """Follows the events. These have only those probes that have failed, and no figures."""

    def __init__(self) -> None:
        self.patch = Patch()
        self._programs = StateTimeline("programs", digits=3)
        self._probes = StateTimeline("probes", digits=3)
        self._before_pause: dict[str, Mapping[str, Any]] = {}

    def add(self, event: Entry) -> None:
        kind, vm, at_s = event["kind"], event["vm"], event["at_s"]
        if kind in ("probe-failed", "probe-answered"):
            self._add_probe(event)
        elif kind == "continued" and vm in self._before_pause:
            self._programs.put(vm, dict(self._before_pause.pop(vm)), at_s, self.patch)
        elif kind in _STATES:
            first = {"vm": vm, "id": None, "starts": 0, "exit_code": None}
            last: Mapping[str, Any] = self._programs.state(vm) or first
            if kind == "paused" and last is not first:
                self._before_pause[vm] = last
            state = {
                "state": _STATES[kind],
                "cause": event.get("cause") or None,
                "starts": last["starts"] + (kind == "started"),
                "exit_code": event.get("exit_code", last["exit_code"]),
                "missed": kind == "ended" and event["exit_code"] != 0,
            }
            self._programs.put(vm, {**last, **state}, at_s, self.patch)

    def _add_probe(self, event: Entry) -> None:
        name, failure = event["probe"], kind_of_failure(event.get("failure", ""))
        state = "failing" if event["kind"] == "probe-failed" else "answering"
        row = {"name": name, "state": state, "failure": failure}
        self._probes.put(name, row, event["at_s"], self.patch)
