"""Interface to the conditions of pools and local datastores."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence

from cluster.rpc.v1.pools_pb2 import PoolStatus


class Pools(ABC):
    """Conditions as of the last reading. See ``pools/watch.py``."""

    @abstractmethod
    async def refresh(self, arrays: Iterable[str]) -> None:
        """Read the pools and local datastores among ``arrays``, and update ``Vm.unserved``."""

    @abstractmethod
    def is_served(self, datastore: str) -> bool:
        """Return whether ``datastore`` can take new volumes; true if that is unknown."""

    @abstractmethod
    def troubled(self) -> Sequence[PoolStatus]:
        """Return the pools and local datastores that need an operator's attention."""

    @abstractmethod
    def volume_conditions(self) -> Mapping[tuple[str, str], str]:
        """Return the condition of each volume that isn't served, by array and volume ID."""


class NoPools(Pools):
    """Stand-in for a datacenter whose datastores are all on arrays."""

    async def refresh(self, arrays: Iterable[str]) -> None:
        pass

    def is_served(self, datastore: str) -> bool:
        return True

    def troubled(self) -> Sequence[PoolStatus]:
        return ()

    def volume_conditions(self) -> Mapping[tuple[str, str], str]:
        return {}
