"""Errors of the library, besides those of the model."""

from __future__ import annotations

from fusion.errors import FusionError, InvalidInput, NotFound, NothingRuns, Refused

__all__ = [
    "Closed",
    "CommandFailed",
    "FusionError",
    "InvalidInput",
    "NotFound",
    "NothingRuns",
    "Refused",
    "SimulationFailed",
    "TaskFailed",
    "Unreachable",
    "WaitTimeout",
]


class Unreachable(FusionError):
    """The VRM, gateway or program supervisor isn't responding, or management is down."""


class TaskFailed(FusionError):
    """An operation was accepted, but its task failed or was cancelled."""


class CommandFailed(FusionError):
    """A command run by ``exec`` with ``check`` exited with a non-zero code."""


class Closed(FusionError):
    """The datacenter was closed, so neither it nor its handles can be used."""


class WaitTimeout(FusionError, TimeoutError):
    """A condition wasn't met in time; the message shows the last values read."""


class SimulationFailed(FusionError, AssertionError):
    """An invariant of a simulated datacenter was violated, or a role raised an exception."""
