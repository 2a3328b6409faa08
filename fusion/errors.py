"""Errors of the model, with messages that a user can act on."""

from fusion.base.reasons import LackOfRoom


class FusionError(Exception):
    """An error described in one clear sentence; ``str(error)`` is suitable for a terminal."""


#: In a message, introduces the commands of programs. They may contain secrets.
WOULD_RUN = " It would run:"


def without_commands(message: str) -> str:
    """Return an error ``message`` for reports and JSON, without the commands of programs."""
    return message.partition(WOULD_RUN)[0]


class InvalidInput(FusionError):
    """The input can never work as written; nothing was changed."""


class NotFound(FusionError):
    """No host, VM, cluster or task has that name; nothing was changed."""


class Refused(FusionError):
    """The request isn't possible in the current state; nothing was changed."""


class DatastoreFull(FusionError):
    """The datastore has no room for a write; nothing was written."""

    def __str__(self) -> str:
        return LackOfRoom(super().__str__())


class ReservationConflict(FusionError):
    """The reservation of a shared volume excludes this VM; nothing was changed."""


class NothingRuns(FusionError):
    """No datacenter is running, or none with that name."""


class Aborted(FusionError):
    """The work has no result, so it neither passed nor failed: for example, memory ran out."""
