"""Interface of receivers of alarms."""

from __future__ import annotations

from typing import Protocol

from cluster.telemetry.notifications.notification import Notification
from fusion.errors import FusionError

#: Longest wait for a connection, and for an answer.
TIME_LIMIT_S = 5.0


class NotDelivered(FusionError):
    """The receiver did not take a notification; it may take it later."""


class Rejected(FusionError):
    """The receiver will never take this notification."""


class Receiver(Protocol):
    """Receiver of alarms. ``name`` is fit for a terminal: it contains no secrets."""

    @property
    def name(self) -> str: ...

    def send(self, notification: Notification) -> None:
        """Deliver a notification, in a thread. Raises ``NotDelivered`` or ``Rejected``."""
