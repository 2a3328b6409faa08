"""Limits that planners set for hosts and datastores, below what these could take."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from math import inf, isfinite

import numpy as np

from fusion.arrays import Floats
from fusion.spec import HostSpec
from fusion.units import format_count

#: Resource that has a column in tables of capacity only if it is limited.
VCPUS_PER_CORE = "vCPUs per core"

#: Room for the rounding of limits such as 1.15 vCPUs per core.
_ROUNDING = 1e-6


@dataclass(frozen=True, slots=True)
class Limits:
    """Shares of 1 that VMs may have of the ``memory`` and the ``processors`` of each host, and of
    the ``storage`` of each datastore; and their vCPUs per physical core.
    """

    memory: float = 1.0
    processors: float = 1.0
    vcpus_per_core: float = inf
    storage: float = 1.0

    def __str__(self) -> str:
        """Return the limits as a phrase, empty without any."""
        shares = {"memory": self.memory, "processors": self.processors, "storage": self.storage}
        parts = [f"{100 * share:g} % of {name}" for name, share in shares.items() if share < 1]
        if isfinite(self.vcpus_per_core):
            parts.append(f"{self.vcpus_per_core:g} {VCPUS_PER_CORE}")
        return f"at most {', '.join(parts)}" if parts else ""

    def of(self, hosts: Sequence[HostSpec]) -> HostLimits:
        """Return the limits of ``hosts``."""
        vcpus = None
        if isfinite(self.vcpus_per_core):
            cores = np.array([host.cores for host in hosts], dtype=np.float64)
            vcpus = cores * self.vcpus_per_core + _ROUNDING
        return HostLimits(self.memory, self.processors, vcpus)


UNLIMITED = Limits()


@dataclass(frozen=True, slots=True)
class HostLimits:
    """Shares of the ``memory`` and the ``processors`` of each host, and the ``vcpus`` ``[H]`` that
    it may have; ``None`` if their number is not limited.
    """

    memory: float = 1.0
    processors: float = 1.0
    vcpus: Floats | None = None

    @property
    def resources(self) -> Sequence[str]:
        """Resources that are limited."""
        limited = {
            "memory": self.memory < 1,
            "processors": self.processors < 1,
            VCPUS_PER_CORE: self.vcpus is not None,
        }
        return [name for name, is_limited in limited.items() if is_limited]

    def why_full(self, short: Collection[str], hosts: int) -> str:
        """Return why a VM cannot have one of ``hosts`` with room for it: what is ``short`` there is
        limited, or else the processors are busy.
        """
        with_room = format_count(hosts, "host")
        reached = [name for name in self.resources if name in short]
        if reached:
            return f"the {with_room} with room would exceed the limit on {' and '.join(reached)}"
        return f"the {with_room} with room would run out of CPU"


NO_LIMITS = HostLimits()
