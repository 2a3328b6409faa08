"""Interface to DRS."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping

from cluster.roles.vrm.inventory.records import Host, Vm


class Balancing(ABC):
    """Work that DRS has decided on. See ``balancing/execution.py``."""

    @abstractmethod
    def planned_moves(self) -> Mapping[Vm, Host]:
        """Return the destination of each VM that DRS is migrating, or is about to."""


class NoBalancing(Balancing):
    """Stand-in until DRS is built."""

    def planned_moves(self) -> Mapping[Vm, Host]:
        return {}
