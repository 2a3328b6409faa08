"""Replies of hosts to commands of the VRM."""

from __future__ import annotations

from typing import Protocol


class NumberedReply(Protocol):
    """``sequence`` orders a reply among the reports of its host: older ones do not know of it."""

    sequence: int
