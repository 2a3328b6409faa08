"""Plans: a datacenter file and a script as plain data, which repeat a run without its seed."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any

import yaml

#: In an order, stands for the task of the order before it.
LAST_TASK = "LAST"


class Check(StrEnum):
    """The one expensive check of a plan. Some follow a run of its script with the library."""

    NONE = "none"
    EXPERIMENT = "experiment"
    LONGER_RUN = "longer-run"
    FORECAST = "forecast"
    EXPORT = "export"
    RECORD = "record"
    EXACT_RUN = "exact-run"
    SHORTCUTS = "shortcuts"
    TOOLS = "tools"
    WATCHERS = "watchers"


@dataclass(frozen=True)
class Step:
    """A fault, order, skip, forecast, or save with a resume, ``after_s`` after the step before."""

    after_s: float = 0
    fault: str = ""
    target: str | list[str] = ""
    #: In place of a target: a service whose leader, or its host, suffers the fault.
    leader_of: str = ""
    lasts_s: float = 0
    options: dict[str, Any] = field(default_factory=dict)
    order: str = ""
    skip_s: float = 0
    resume: bool = False
    #: Place of a normal host, by its number of VMs, whose crash is forecast and carried out.
    forecast: int = 0


@dataclass(frozen=True)
class Plan:
    file: dict[str, Any]
    script: tuple[Step, ...]
    check: Check = Check.NONE

    @classmethod
    def from_data(cls, data: dict[str, Any]) -> Plan:
        script = tuple(Step(**step) for step in data["script"])
        return cls(data["file"], script, Check(data["check"]))

    @classmethod
    def read(cls, path: Path) -> Plan:
        return cls.from_data(yaml.safe_load(path.read_text("utf-8")))

    def to_data(self) -> dict[str, Any]:
        script = [{key: it for key, it in asdict(step).items() if it} for step in self.script]
        return {"file": self.file, "script": script, "check": self.check.value}

    def __str__(self) -> str:
        return yaml.safe_dump(self.to_data(), sort_keys=False, default_flow_style=None, width=100)
