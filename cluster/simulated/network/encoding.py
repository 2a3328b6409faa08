"""Encoding of messages that gives the same bytes, and so the same digest, in every process."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any


def encode(serialise: Callable[..., bytes] | None, message: Any) -> bytes:
    """Return the bytes of ``message``. By default, protobuf orders maps anew in each process."""
    if serialise is None:
        return bytes(message)
    if getattr(serialise, "__name__", "") == "SerializeToString":
        return serialise(message, deterministic=True)
    return serialise(message)
