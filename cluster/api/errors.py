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
    """The VRM, the gateway or the program supervisor does not answer, or management is down."""


class TaskFailed(FusionError):
    """An order was accepted, and its task has failed or was cancelled."""


class CommandFailed(FusionError):
    """A command of ``exec`` with ``check`` has not exited with 0."""


class Closed(FusionError):
    """The datacenter was closed, so neither it nor its handles can be used."""


class WaitTimeout(FusionError, TimeoutError):
    """A condition has not become true in time; the message has what was read last."""


class SimulationFailed(FusionError, AssertionError):
    """An invariant of a simulated datacenter was violated, or a role raised an exception."""
