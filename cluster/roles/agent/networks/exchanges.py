"""Exchange of a request and its answer, for captures."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.networks.switching.ports import Port


@dataclass(frozen=True, slots=True)
class Exchange:
    """Request to TCP ``port`` of ``receiver``, and its answer.

    Instants are those at the port here; ``answered_s`` is infinite if there was no answer.
    """

    sender: Port
    receiver: Port
    port: int
    request_bytes: int
    response_bytes: int
    sent_s: float
    answered_s: float
    at_sender: bool = False  # whether it was seen at the port of the sender, or of the receiver
