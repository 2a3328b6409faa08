"""State of a cluster for the planner, and the plan that it returns."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.policy.rules import Tenancy
from fusion.settings.balancing import BalancingSettings, PowerSettings


@dataclass(frozen=True, slots=True)
class HostColumns:
    """Hosts of the cluster, one row each; capacities are those that Dom0 leaves to VMs.

    VMs can leave hosts that are ``on``, and go to those that are ``open`` as well. Power management
    has switched off those on ``standby``, and can wake them; others are ``booting``, or were
    switched ``off`` by an operator. ``history`` ``[S, H]`` has the CPU demand of each host as
    shares of its capacity, sampled at equal intervals, the latest last; 0 while it was off. VMs
    that migrate still take ``leaving_bytes`` of the memory and ``leaving_mhz`` of the reservations
    of their sources, and so do standbys of protected VMs on their hosts. VMs can reserve
    ``frames_bytes`` of memory, which may be less than ``memory_bytes``. ``most_vcpus`` is what
    ``vcpus_per_core`` allows beside leaving VMs and standbys; None without such a limit. ``disks``
    has the hosts that stay on for their disks, by name, each with what is on these.
    """

    names: tuple[str, ...]
    cores: Ints
    cpu_mhz: Floats
    memory_bytes: Ints
    on: Bools
    open: Bools
    standby: Bools
    boot_s: Floats
    history: Floats
    booting: Bools = field(default_factory=lambda: np.zeros(0, dtype=np.bool_))
    off: Bools = field(default_factory=lambda: np.zeros(0, dtype=np.bool_))
    leaving_bytes: Ints = field(default_factory=lambda: np.zeros(0, dtype=np.int64))
    leaving_mhz: Floats = field(default_factory=lambda: np.zeros(0))
    frames_bytes: Floats = field(default_factory=lambda: np.zeros(0))
    disks: Mapping[str, str] = field(default_factory=dict)
    most_vcpus: Floats | None = None

    def __post_init__(self) -> None:
        for name in ("booting", "off", "leaving_bytes", "leaving_mhz"):
            column = getattr(self, name)
            if len(column) != len(self.names):
                object.__setattr__(self, name, np.zeros(len(self.names), dtype=column.dtype))
        if len(self.frames_bytes) != len(self.names):
            object.__setattr__(self, "frames_bytes", self.memory_bytes.astype(np.float64))

    @property
    def stays_on(self) -> Bools:
        """Mask of the hosts with ``disks``."""
        if not self.disks:
            return np.zeros(len(self.names), dtype=np.bool_)
        return np.array([name in self.disks for name in self.names], dtype=np.bool_)


@dataclass(frozen=True, slots=True)
class VmColumns:
    """VMs that are on hosts, one row each. Migrations in flight count at their destinations.

    ``demand_mhz`` is the demand that is expected until the next plan, and ``deviation_mhz`` its
    standard deviation. ``most_mhz`` is the most that a VM can use. Those that are not ``movable``
    migrate, are pinned, or are not to be moved; a "must" rule can have those that are
    ``repairable`` moved, if not by this plan. A migration would take ``duration_s``, with a pause
    of ``pause_s``. VMs do not return to their ``former`` hosts ``[V, K]`` (-1: none) unless a rule
    demands it; ``[V]`` is one of each.
    ``bounds`` is the row of ``ClusterState.allowed``, and ``rules`` has the places of the rules of
    each VM in the tenancy. ``standby`` is the host with the standby of each VM (-1: none), to which
    alone a protected VM can move, and ``standby_bounds`` the row of ``ClusterState.allowed`` for
    another standby. ``history`` ``[S, V]`` has the demand in MHz, the latest last; only the
    policy ``maximum-correlation`` and custom ones need it. ``kept`` has a clause for each VM that
    can never migrate. Agents also see which of them ``migrates``, and the load that is expected of
    its workload, by default the mean demand and one standard deviation. A VM that
    ``belongs_to_host`` stops with it, and so does not keep it on.
    """

    names: tuple[str, ...]
    numbers: Ints
    host: Ints
    demand_mhz: Floats
    deviation_mhz: Floats
    most_mhz: Floats
    reservation_mhz: Floats
    memory_bytes: Ints
    vcpus: Ints
    movable: Bools
    duration_s: Floats
    pause_s: Floats
    former: Ints
    bounds: Ints
    rules: tuple[tuple[int, ...], ...]
    history: Floats = field(default_factory=lambda: np.zeros((0, 0)))
    repairable: Bools = field(default_factory=lambda: np.zeros(0, dtype=np.bool_))
    reserved_bytes: Ints = field(default_factory=lambda: np.zeros(0, dtype=np.int64))
    standby: Ints = field(default_factory=lambda: np.zeros(0, dtype=np.int64))
    standby_bounds: Ints = field(default_factory=lambda: np.zeros(0, dtype=np.int64))
    kept: tuple[str, ...] = ()
    migrates: Bools = field(default_factory=lambda: np.zeros(0, dtype=np.bool_))
    expected_mhz: Floats = field(default_factory=lambda: np.zeros(0))
    belongs_to_host: Bools = field(default_factory=lambda: np.zeros(0, dtype=np.bool_))

    def __post_init__(self) -> None:
        if len(self.belongs_to_host) != len(self.names):
            object.__setattr__(self, "belongs_to_host", np.zeros(len(self.names), dtype=np.bool_))
        if len(self.migrates) != len(self.names):
            object.__setattr__(self, "migrates", np.zeros(len(self.names), dtype=np.bool_))
        if len(self.expected_mhz) != len(self.names):
            expected_mhz = np.minimum(self.demand_mhz + self.deviation_mhz, self.most_mhz)
            object.__setattr__(self, "expected_mhz", expected_mhz)
        if len(self.standby) != len(self.names):
            object.__setattr__(self, "standby", np.full(len(self.names), -1))
            object.__setattr__(self, "standby_bounds", self.bounds)
        if len(self.repairable) != len(self.names):
            object.__setattr__(self, "repairable", self.movable)
        if len(self.reserved_bytes) != len(self.names):
            object.__setattr__(self, "reserved_bytes", np.zeros(len(self.names), dtype=np.int64))
        if self.history.shape[1] != len(self.names):
            object.__setattr__(self, "history", np.zeros((0, len(self.names))))
        if self.former.ndim == 1:
            object.__setattr__(self, "former", self.former[:, None])


@dataclass(frozen=True, slots=True)
class WaitingVm:
    """VM that waits for room after a failure.

    ``allowed`` ``[H]`` are the hosts that networks, processors and pins allow, by default all;
    ``rules`` are the places of its rules in the tenancy.
    """

    memory_bytes: int
    allowed: Bools | None = None
    rules: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class ClusterState:
    """Everything that a plan depends on.

    ``allowed`` ``[B, H]`` are the hosts that networks, processors and pins allow. VMs that
    are ``waiting`` have no host. At most ``moves`` migrations can finish
    until the next plan, and each takes ``threads`` processors of both hosts for compression.
    ``level`` and ``power_level`` are those of this hour. Rules are ``enforced`` also where another
    plan has the moves for it. ``spares`` is the number of hosts that
    admission control lets power management switch off. The history of hosts has a sample every
    ``sample_s`` (0: every interval). VMs that are to wake soon demand ``coming_mhz`` and have no
    host yet. ``seed`` decides about random choices; it should differ from
    plan to plan. Agents see the time, ``day_s`` after midnight. The quorum needs
    ``missing_votes`` further hosts to survive the tolerated failures.
    """

    hosts: HostColumns
    vms: VmColumns
    allowed: Bools
    tenancy: Tenancy
    balancing: BalancingSettings
    power: PowerSettings
    level: int
    power_level: int
    interval_s: float
    packs: bool = False  # placement: pack
    enforced: bool = False
    moves: int = 20
    threads: float = 2.0
    waiting: tuple[WaitingVm, ...] = ()
    spares: int = 0
    sample_s: float = 0.0
    coming_mhz: float = 0.0
    seed: int = 0
    name: str = ""
    day_s: float = 0.0
    missing_votes: int = 0


class Reason(StrEnum):
    """Reason for a recommendation."""

    RULE = "rule"
    ROOM = "room"  # for VMs that wait after a failure
    OVERLOAD = "overload"
    BALANCE = "balance"
    DEMAND = "demand"  # a host is switched on for load that is expected
    QUORUM = "quorum"  # a host is switched on for its vote
    UNDERLOAD = "underload"  # a host is not needed
    AGENT = "agent"  # the agent of a user chose it


@dataclass(frozen=True, slots=True)
class Move:
    """Migration of the VM in row ``vm`` to the host in row ``destination``.

    Loads are shares by the criterion of the cluster, before and after the move, with all earlier
    moves of the plan done. VMs gain ``gain_s`` of processor time until the next plan, and lose
    ``cost_s``. ``after`` are the places of moves in the plan that must be done before.
    """

    vm: int
    source: int
    destination: int
    reason: Reason
    source_loads: tuple[float, float]
    destination_loads: tuple[float, float]
    deviations: tuple[float, float]
    gain_s: float
    cost_s: float
    rule: str = ""  # that demands the move
    after: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Switch:
    """Host to switch on, or to switch off, with the load of the cluster before and after.

    ``after`` are the places of the moves in the plan that empty it, and ``rule`` is the one that
    needs a host which is switched on.
    """

    host: int
    on: bool
    reason: Reason
    loads: tuple[float, float]
    after: tuple[int, ...] = ()
    rule: str = ""


@dataclass(frozen=True, slots=True)
class Plan:
    """Recommendations in their order, and a sentence that explains them, or why there are none.

    ``blocking`` names rules that no move can satisfy, or that prevented a better plan, with a
    sentence each. A plan has ``failed`` if a custom policy did; then it has no recommendations.
    ``failure`` is the reason why an agent had no part in it.
    """

    moves: tuple[Move, ...] = ()
    switches: tuple[Switch, ...] = ()
    why: str = ""
    blocking: tuple[tuple[str, str], ...] = ()
    failed: bool = False
    failure: str = ""


def joined(plans: Sequence[Plan]) -> Plan:
    """Return the plans of a cluster as one, with the sentence of the first that has moves."""
    moves = tuple(move for each in plans for move in each.moves)
    switches = tuple(switch for each in plans for switch in each.switches)
    telling = next((each for each in plans if each.moves or each.switches), plans[-1])
    return Plan(moves, switches, telling.why, plans[-1].blocking)
