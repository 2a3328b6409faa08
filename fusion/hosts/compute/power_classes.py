"""Power curves assumed for hosts by the class of their processors.

The classes are generations of server processors. Their watts are medians of the SPECpower_ssj2008
results of servers with two sockets, as collected by cloud-carbon-footprint/ccf-coefficients. The
shape of the curve is the mean of the results 20170829-00781 (Skylake) and 20221204-01203 (Genoa).
"""

from __future__ import annotations

from typing import NamedTuple

from fusion.hosts.cpu_models import plain
from fusion.units import GIB


class _Class(NamedTuple):
    """Watts for each core, with so much memory for it."""

    idle_watts: float
    full_watts: float
    gib: float


_NEHALEM = _Class(6.6, 21.5, 1.0)
_SANDY_BRIDGE = _Class(3.5, 16.0, 1.5)
_HASWELL = _Class(1.1, 7.3, 1.8)
_SKYLAKE = _Class(0.9, 7.7, 3.4)
_SAPPHIRE_RAPIDS = _Class(1.6, 7.0, 4.0)
_ROME = _Class(0.8, 3.3, 2.0)

CLASSES = {
    "nehalem": _NEHALEM,
    "westmere": _NEHALEM,
    "sandybridge": _SANDY_BRIDGE,
    "ivybridge": _SANDY_BRIDGE,
    "haswell": _HASWELL,
    "broadwell": _HASWELL,
    "skylake": _SKYLAKE,
    "cascadelake": _SKYLAKE,
    "icelake": _Class(1.6, 7.8, 3.2),
    "sapphirerapids": _SAPPHIRE_RAPIDS,
    "emeraldrapids": _SAPPHIRE_RAPIDS,
    "graniterapids": _Class(1.1, 5.4, 3.0),
    "naples": _Class(1.5, 4.6, 2.0),
    "rome": _ROME,
    "milan": _ROME,
    "genoa": _Class(0.5, 2.8, 1.5),
    "turin": _Class(0.4, 2.2, 1.2),
}

#: Part of the way from idle to full, at 0, 10, …, 100 % load.
_SHAPE = (0.0, 0.18, 0.24, 0.30, 0.36, 0.42, 0.48, 0.57, 0.69, 0.86, 1.0)

#: Watts of a GiB beyond the memory of these servers (cloud-carbon-footprint, Methodology).
_GIB_WATTS = 0.39


def is_class(generation: str) -> bool:
    """Return whether hosts with processors of this ``generation`` have an assumed power curve."""
    return plain(generation) in CLASSES


def assumed_watts(generation: str, cores: int, memory_bytes: int) -> tuple[float, ...]:
    """Return the power of a host at 0, 10, …, 100 % load, by the class of its processors.

    It is empty for an unknown class.
    """
    found = CLASSES.get(plain(generation))
    if found is None:
        return ()
    memory_watts = _GIB_WATTS * max(memory_bytes / GIB - cores * found.gib, 0.0)
    idle, full = (cores * each + memory_watts for each in (found.idle_watts, found.full_watts))
    return tuple(round(idle + part * (full - idle), 1) for part in _SHAPE)
