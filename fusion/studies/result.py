"""Result of a study, as arrays."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats, Ints


@dataclass(frozen=True, slots=True)
class Steps:
    """Timeline of a study: T steps, each from ``at_s`` for ``lasting_s``.

    ``utilisation`` ``[T, H]`` is the use of each host as a share of its processors, NaN while it
    is off; without rows unless it was asked for.
    """

    at_s: Floats
    lasting_s: Floats
    hosts_on: Ints
    demand_mhz: Floats
    granted_mhz: Floats
    energy_kwh: Floats
    migrations: Ints  # that began
    utilisation: NDArray[np.float32]


@dataclass(frozen=True, slots=True)
class Result:
    """Measures of each cluster ``[C]``, of VMs ``[V]`` and hosts ``[H]``, and the timeline.

    ``energy_kwh`` includes the factor of the building, and is NaN where a host has no power curve.
    ``slatah``, ``pdm``, ``slav`` and ``esv`` are those of ``fusion.studies.fleet_measures``.
    ``ready_s`` are the vCPU-seconds for which VMs waited for a core, and ``ready_share`` the share
    of their demand that they did not get. ``vm_host`` are the hosts at the end (-1: none). The VMs
    in ``without_room`` found no host when they were to start, for the reasons ``why``. ``failures``
    is the number of times that agents failed to decide, by reason; packaged policies decided then.
    """

    energy_kwh: Floats
    migrations: Ints
    utilisation: Floats
    slatah: Floats
    pdm: Floats
    ready_s: Floats
    ready_share: Floats
    steps: Steps
    vm_host: Ints
    vm_demand_mhz_s: Floats
    vm_granted_mhz_s: Floats
    host_energy_kwh: Floats
    host_on_s: Floats
    without_room: Ints
    why: tuple[str, ...]
    failures: Mapping[str, int] = field(default_factory=dict)

    @property
    def slav(self) -> Floats:
        """SLA violation ``[C]``: ``slatah`` × ``pdm``."""
        return self.slatah * self.pdm

    @property
    def esv(self) -> Floats:
        """Energy and SLA violation ``[C]``: kWh × ``slav``."""
        return self.energy_kwh * self.slav
