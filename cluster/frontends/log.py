"""Log of the front ends, which is silent in threads that serve within another program."""

from __future__ import annotations

import threading
from typing import Any

import structlog


class _Log(threading.local):
    """Has the methods of a logger of structlog. ``is_silent`` is set for each thread."""

    is_silent = False

    def __getattr__(self, level: str) -> Any:
        return _drop if self.is_silent else getattr(structlog.get_logger(), level)


def _drop(*_: object, **__: object) -> None:
    """Drop a line."""


log = _Log()
