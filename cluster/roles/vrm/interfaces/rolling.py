"""Interface to rolling maintenance."""

from __future__ import annotations

from abc import ABC, abstractmethod


class Rolling(ABC):
    """Rolling maintenance that is under way. See ``rolling/records.py``."""

    @abstractmethod
    def is_under_way(self, cluster: str) -> bool:
        """Return whether ``cluster`` is in rolling maintenance."""


class NoRolling(Rolling):
    """Stand-in until rolling maintenance is built."""

    def is_under_way(self, cluster: str) -> bool:
        return False
