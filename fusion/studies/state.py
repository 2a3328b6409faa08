"""State of a study at one instant, and the decisions that the engine asks for."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.studies.estate import Estate
from fusion.studies.load import sample_at

if TYPE_CHECKING:  # most studies have no need of it
    from fusion.studies.turnover import Turnover


def _none() -> Ints:
    return np.zeros(0, dtype=np.int64)


@dataclass
class State:
    """Hosts ``[H]`` and VMs ``[V]`` at ``now_s``. Decisions only read it.

    ``vm_host`` is the row of a VM's host (-1: none; a VM that migrates is on its source), and
    ``vm_target`` that of the host to which it migrates (-1: none). Hosts are ``on``, ``booting`` or
    off.
    """

    estate: Estate
    now_s: float
    vm_host: Ints
    vm_target: Ints
    on: Bools
    booting: Bools
    #: VMs that have come and gone since the last step, while nothing else has changed.
    turnover: Turnover | None = None
    #: Sum of the demand ``[V]`` in MHz × s until the last step, as heartbeats have reported it.
    demanded_mhz_s: Floats = field(default_factory=lambda: np.zeros(0))
    _demand: tuple[float, Floats] | None = None
    _load: tuple[float, float, Floats] | None = None  # from when and until when it holds

    @property
    def load_mhz(self) -> Floats:
        """Demand ``[V]`` now, also of VMs that do not exist; computed once for each change of a
        load, and read-only.
        """
        if self._load is None or not self._load[0] <= self.now_s < self._load[1]:
            load = self.estate.load
            load_mhz = load.demand_mhz(self.now_s)
            load_mhz.flags.writeable = False
            self._load = self.now_s, load.steady_until(self.now_s), load_mhz
        return self._load[2]

    @property
    def demand_mhz(self) -> Floats:
        """Demand ``[V]`` now; 0 for VMs that do not exist."""
        if self._demand is None or self._demand[0] != self.now_s:
            estate = self.estate
            exists = (estate.vm_starts_s <= self.now_s) & (self.now_s < estate.vm_ends_s)
            self._demand = self.now_s, self.load_mhz * exists
        return self._demand[1]

    @property
    def reported_mhz(self) -> Floats:
        """Demand ``[V]`` in the last heartbeats, which is all that the VRM knows of it; 0 for VMs
        without a host, and at the launch.
        """
        if self.now_s == 0:
            return np.zeros(len(self.vm_host))
        return self.estate.load.demand_mhz(self.reported_s) * (self.vm_host >= 0)

    @property
    def reported_s(self) -> float:
        """Instant just before the last heartbeats: they have the loads until then."""
        every_s = self.estate.heartbeat_s
        return max(math.nextafter(sample_at(self.now_s, every_s) * every_s, 0.0), 0.0)


@dataclass(frozen=True, slots=True)
class Plan:
    """Migrations of ``vms`` to the hosts ``targets``, and hosts to switch ``on`` and ``off``.

    Each migration takes ``duration_s``, and compression of its pages ``packing_s`` seconds of one
    processor from the VMs of its source. Without them, both follow from the cluster's settings.
    Hosts that are switched off must be empty, or be left by all of their VMs; they are on until
    then.
    """

    vms: Ints = field(default_factory=_none)
    targets: Ints = field(default_factory=_none)
    on: Ints = field(default_factory=_none)
    off: Ints = field(default_factory=_none)
    duration_s: Floats | None = None
    packing_s: Floats | None = None


class Decisions(Protocol):
    """Chooses hosts for VMs, and plans migrations and the power of hosts."""

    def place(self, state: State, vms: Ints) -> Ints:
        """Return the hosts ``[K]`` of ``vms``, which have none; -1 where there is no room.

        The VMs are placed in their order, each with the effect of those before it. Chosen hosts
        that are off are switched on, and their VMs start when they are up.
        """
        ...

    def why_none(self, state: State, vm: int) -> str:
        """Return the reason why ``vm`` has no host."""
        ...

    def next_plan(self, after_s: float) -> float:
        """Return the instant of the next plan after ``after_s``; infinite if there is none."""
        ...

    def plan(self, state: State) -> Plan:
        """Return what to change now."""
        ...


class Static:
    """Places VMs on their first hosts, the others in turn, without a check, and moves none."""

    def place(self, state: State, vms: Ints) -> Ints:
        first = state.estate.vm_first_host[vms]
        return np.where(first >= 0, first, vms % state.estate.hosts)

    def why_none(self, state: State, vm: int) -> str:
        return "no host has room"

    def next_plan(self, after_s: float) -> float:
        return math.inf

    def plan(self, state: State) -> Plan:
        return Plan()
