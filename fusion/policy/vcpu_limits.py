"""Limit of the vCPUs that VMs of a host may have together."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from fusion.arrays import Floats
from fusion.spec import HostSpec

#: Allowance for the rounding of a fractional ``vcpus_per_core``.
ROUNDING_VCPUS = 1e-6


def most_vcpus(hosts: Iterable[HostSpec]) -> Floats | None:
    """Return the most vCPUs for the VMs of each host ``[H]``, None if no host has a limit."""
    most: Floats = np.array([host.most_vcpus for host in hosts], dtype=np.float64)
    return most if np.isfinite(most).any() else None
