"""Attributes of real programs and of probes."""

from __future__ import annotations

from enum import StrEnum

from cluster.api.handles.records import Fields, Record
from fusion.settings.programs import Restart

__all__ = [
    "CommandResult",
    "LogLine",
    "ProbeState",
    "ProbeSummary",
    "ProgramState",
    "ProgramSummary",
    "Restart",
]


class ProgramState(StrEnum):
    """State of the program of a VM."""

    #: Its VM is off, or boots.
    OFF = "off"
    STARTING = "starting"
    READY = "ready"
    PAUSED = "paused"
    STOPPING = "stopping"
    #: It has ended by itself, and its VM runs.
    ENDED = "ended"


class ProgramFields(Fields):
    """Attributes of a program."""

    #: Name and ID of its VM. The ID is None until the VM has been on a host.
    vm: str
    id: str | None
    state: ProgramState
    #: Whether it is currently serving.
    ready: bool
    #: Why it is off or paused.
    cause: str | None
    #: How many times it has started since the launch.
    starts: int
    #: Its last exit code, unless it stopped with its VM. A negative value is the signal that killed
    #: it.
    exit_code: int | None
    restart: Restart
    #: Whether its syncs are configured to wait for the emulated storage.
    intercept_syncs: bool
    #: The address that other programs, probes and commands use to reach it.
    address: str | None
    #: Path of its ``DATA`` folder.
    data: str
    #: As written in the file.
    command: list[str]


class ProgramSummary(ProgramFields, Record):
    """A program at one point in time."""


class ProbeState(StrEnum):
    """Outcome of the last attempt of a probe."""

    #: It has made none: probes begin when the programs of the launch are ready.
    WAITING = "waiting"
    ANSWERING = "answering"
    FAILING = "failing"


class ProbeFields(Fields):
    """Attributes of a probe. Figures count from its first attempt, and are None before."""

    state: ProbeState
    #: Why its last attempt failed.
    failure: str | None
    every_s: float
    timeout_s: float
    attempts: int
    answered: int
    #: Attempts that were due during outages, but not made because it was waiting. Not counted in
    #: ``attempts``.
    unsent: int
    #: The outstanding attempt, plus the overdue ones that become ``unsent`` if it fails.
    pending: int
    #: Share of ``attempts`` plus ``unsent`` that got a response.
    availability: float | None
    #: Longest time between two responses, or since the last one.
    longest_gap_s: float | None
    #: Based on the last 1,000 responses.
    latency_p50_s: float | None
    latency_p95_s: float | None
    latency_p99_s: float | None


class ProbeSummary(ProbeFields, Record):
    """A probe at one point in time."""

    name: str


class LogLine(Record):
    """A line that a program wrote to standard output or standard error."""

    time_s: float
    #: The raw text, which may contain terminal control characters.
    text: str


class CommandResult(Record):
    """A finished command. Output bytes that aren't valid UTF-8 are replaced."""

    command: list[str]
    #: A negative value is the signal that killed it: -9 if its VM died.
    exit_code: int
    stdout: str
    stderr: str
