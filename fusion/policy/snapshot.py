"""Inputs of a placement: the requirements of a VM, and all hosts at one instant.

A ``PlacementRequest`` describes the VM, and a ``HostsSnapshot`` the hosts. Each host is a *row*: an
index into arrays whose shape is written ``[H]``. A *mask* is such an array of booleans.

Three functions narrow the hosts down, each within the result of the one before:

1. ``suitable``: hosts that could run the VM if they had room.
2. ``possible``: hosts that also have room for it.
3. ``fitting``: hosts that also follow its rules best. A placement policy ranks these.

Rules are affinity and anti-affinity rules: they keep VMs together, apart, or on or off named hosts.
A "must" rule excludes hosts, while a "should" rule yields where no host satisfies it. The
``Tenancy`` of a snapshot lists the enabled rules, and counts the VMs of each rule on each host.
Requests refer to a rule by its index in ``Tenancy.rules``.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Bools, Floats, Ints, some
from fusion.hosts.gpus.room import gpus_needed
from fusion.hosts.numa.room import fits_node
from fusion.hosts.states import HostState
from fusion.networks.card_functions import functions_needed
from fusion.policy.amounts import AMOUNTS
from fusion.policy.rules import NOWHERE, Tenancy
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import VmSpec
from fusion.vms.guest.expected import expected_mhz

#: Host states by their code in ``HostsSnapshot.state``.
HOST_STATES: tuple[HostState, ...] = tuple(HostState)
NORMAL = HOST_STATES.index(HostState.NORMAL)

type Integers = Ints
type Mask = Bools


@dataclass(frozen=True, slots=True)
class PlacementRequest:
    """Requirements of a VM. ``cpu_mhz`` is the most that it can ever use, ``expected_mhz`` its
    expected load (default: the most).

    If it may not run on every host, ``allowed`` is the mask ``[H]`` of possible ones, and ``bound``
    a description of the constraint. ``functions`` are those of physical network cards that its
    SR-IOV cards need.

    ``rules`` are the indexes of its rules in ``Tenancy.rules``. ``host_row`` is the host that has
    the VM now, if any. The tenancy counts the VM there, so checks of rules subtract it: otherwise
    the VM would conflict with itself.

    A request for several VMs at once has the ``vcpus`` of the largest, and their sum as
    ``vcpus_in_all``.
    """

    vm: str
    cluster: str
    vcpus: int
    memory_bytes: int
    cpu_mhz: float
    reservation_mhz: float
    allowed: Mask | None = None
    bound: str = ""
    expected_mhz: float = math.inf
    rules: tuple[int, ...] = ()
    host_row: int = NOWHERE
    functions: int = 0
    memory_reserved_bytes: int = 0
    gpus: int = 0  # that it has alone
    vcpus_in_all: int = 0  # 0: its own
    wanted: Mask | None = None  # hosts with the NUMA nodes to which it is bound; None: it is not
    configured_bytes: int = 0  # its size, where ``memory_bytes`` is the memory that it uses
    memory_limit_share: float = 1.0  # of its cluster, for the words of a refusal

    def __post_init__(self) -> None:
        object.__setattr__(self, "expected_mhz", min(self.expected_mhz, self.cpu_mhz))
        if not self.vcpus_in_all:
            object.__setattr__(self, "vcpus_in_all", self.vcpus)

    @property
    def size_bytes(self) -> int:
        """Configured memory of the VM, however much of it counts."""
        return self.configured_bytes or self.memory_bytes

    def like(self, other: PlacementRequest) -> bool:
        """Return whether both have the same requirements, regardless of their expected load.

        VMs with rules are never alike: each changes the hosts that are left for the next.
        """
        if self is other:
            return True
        without_rules = not (self.rules or other.rules)
        same_hosts = self.allowed is other.allowed and self.wanted is other.wanted
        return without_rules and same_hosts and _NEEDS(self) == _NEEDS(other)

    @staticmethod
    def of(
        spec: VmSpec, allowed: Mask | None = None, bound: str = "", wanted: Mask | None = None
    ) -> PlacementRequest:
        return PlacementRequest(
            vm=spec.name,
            cluster=spec.cluster,
            vcpus=spec.vcpus,
            memory_bytes=spec.counted_bytes,
            cpu_mhz=most_mhz(spec),
            reservation_mhz=spec.cpu.reservation_mhz,
            allowed=allowed,
            bound=bound,
            expected_mhz=expected_mhz(spec),
            functions=functions_needed(spec),
            memory_reserved_bytes=spec.reserved_bytes,
            gpus=gpus_needed(spec),
            wanted=wanted,
            configured_bytes=spec.memory_bytes if spec.counts_used_memory else 0,
        )


_NEEDS = attrgetter(
    "cluster",
    "vcpus",
    "vcpus_in_all",
    "memory_bytes",
    "memory_reserved_bytes",
    "cpu_mhz",
    "reservation_mhz",
    "bound",
    "functions",
    "gpus",
)


def most_mhz(spec: VmSpec) -> float:
    """Return the most that a VM can ever use."""
    cpu = spec.cpu
    return max(min(spec.cpu_mhz, cpu.limit_mhz), cpu.reservation_mhz)


def _nothing() -> Floats:
    return np.zeros(0)


#: Requests of VMs by the index of a rule that keeps them together.
Companions = Mapping[int, Sequence[PlacementRequest]]

#: Companions of a VM whose needs are examined one by one. Of further ones only the memory counts.
_MOST_EXAMINED_COMPANIONS = 32


def companions(requests: Iterable[PlacementRequest], rules: Sequence[Rule]) -> Companions:
    """Return the ``requests`` that each of ``rules`` keeps together, directly or because they share
    VMs with each other.
    """
    # Union-find: rules that share a VM form one group, which its root rule represents.
    parent = list(range(len(rules)))

    def root_of(rule: int) -> int:
        while parent[rule] != rule:
            rule = parent[rule]
        return rule

    found: list[tuple[list[int], PlacementRequest]] = []
    for request in requests:
        uniting = [rule for rule in request.rules if rules[rule].kind is RuleKind.TOGETHER]
        if uniting:
            found.append((uniting, request))
            for rule in uniting[1:]:
                parent[root_of(rule)] = root_of(uniting[0])
    members: dict[int, list[PlacementRequest]] = {}
    for uniting, request in found:
        members.setdefault(root_of(uniting[0]), []).append(request)
    return {rule: members[root_of(rule)] for uniting, _ in found for rule in uniting}


class OwnVms(NamedTuple):
    """Resources ``[H]`` of the VMs that belong to a host, and so stop and return with it.

    A *study* calculates load and placement without running a datacenter. It does not place such
    VMs, but makes each host smaller by their needs, as for Dom0. The VRM, which manages a running
    datacenter, keeps the full capacity, and counts them as commitments. Both leave the same memory
    free, but the share of a host that is in use differs, and policies rank hosts by that share.
    ``HostsSnapshot.whole`` adds these amounts back, so that a study chooses the same hosts.

    ``memory_bytes`` and ``cpu_mhz`` were taken off the capacities. The other two are missing from
    the fields of the snapshot that have the same names.
    """

    memory_bytes: Floats
    cpu_mhz: Floats
    cpu_committed_mhz: Floats
    cpu_expected_mhz: Floats


@dataclass(frozen=True, slots=True)
class HostsSnapshot:
    """All hosts at one instant, one row each; capacities are those that Dom0 leaves to VMs.

    *Committed* is the capacity that VMs of the host may use, including those that migrate to it.
    *Demand* is the last measurement of its agent. *Expected* is the expected load of its VMs
    (default: all that they may use), or the demand if that is higher.

    Hosts that are ``kept_back`` take no VM for a reason other than their state: they are spare,
    have lost their storage, or just refused the VM.

    ``tenancy`` is None if there are no rules. ``companions`` are the VMs that are to run and are on
    no host yet, by the rules that keep them together.

    ``functions_free`` are the functions that the network cards of each host have left for VMs with
    SR-IOV cards. ``vcpus_free`` are those that VMs may have in addition, where their number is
    limited. ``nodes`` are the NUMA nodes on which hosts keep VMs.

    Hosts may promise more memory than they have; ``memory_unreserved_bytes`` is what VMs can still
    reserve. ``restart_memory_bytes`` replaces ``memory_bytes`` for failovers that find no other
    room; free memory is negative after them.
    """

    names: tuple[str, ...]
    clusters: tuple[str, ...]
    cluster: Integers  # index into ``clusters``
    state: NDArray[np.int8]  # index into ``HOST_STATES``
    cores: Integers
    memory_bytes: Integers
    memory_committed_bytes: Integers
    cpu_mhz: Floats
    cpu_committed_mhz: Floats
    cpu_reserved_mhz: Floats
    cpu_demand_mhz: Floats
    kept_back: Mask | None = None
    cpu_expected_mhz: Floats = field(default_factory=_nothing)
    tenancy: Tenancy | None = None
    companions: Companions = field(default_factory=dict)
    functions_free: Integers | None = None  # None: as many as needed
    memory_unreserved_bytes: Integers | None = None  # None: all that is free
    gpus_free: Integers | None = None  # to be passed through; None: as many as needed
    vcpus_free: Floats | None = None  # None: any number
    nodes: Integers | None = None  # None: no host has several
    restart_memory_bytes: Integers | None = None  # None: the same
    own_vms: OwnVms | None = None  # None: they count as commitments, like other VMs

    def __post_init__(self) -> None:
        if self.cpu_expected_mhz.size != self.cpu_committed_mhz.size:
            expected_mhz = np.maximum(self.cpu_committed_mhz, self.cpu_demand_mhz)
            object.__setattr__(self, "cpu_expected_mhz", expected_mhz)

    @property
    def in_use(self) -> Mask:
        """Mask of the hosts that take VMs."""
        normal: Mask = self.state == NORMAL
        return normal if self.kept_back is None else normal & ~self.kept_back

    @property
    def memory_free_bytes(self) -> Integers:
        return self.memory_bytes - self.memory_committed_bytes

    @property
    def cpu_unreserved_mhz(self) -> Floats:
        return self.cpu_mhz - self.cpu_reserved_mhz

    def of_cluster(self, name: str) -> Mask:
        """Return the mask of the hosts of cluster ``name``; no host if there is no such cluster."""
        if name not in self.clusters:
            return np.zeros(len(self.names), dtype=np.bool_)
        return np.equal(self.cluster, self.clusters.index(name))

    def working_copy(self) -> HostsSnapshot:
        """Return a snapshot whose commitments can be changed independently."""
        return replace(
            self,
            memory_committed_bytes=self.memory_committed_bytes.copy(),
            cpu_committed_mhz=self.cpu_committed_mhz.copy(),
            cpu_reserved_mhz=self.cpu_reserved_mhz.copy(),
            cpu_expected_mhz=self.cpu_expected_mhz.copy(),
            tenancy=self.tenancy and self.tenancy.copy(),
            functions_free=None if self.functions_free is None else self.functions_free.copy(),
            gpus_free=None if self.gpus_free is None else self.gpus_free.copy(),
            vcpus_free=None if self.vcpus_free is None else self.vcpus_free.copy(),
            memory_unreserved_bytes=(
                None
                if self.memory_unreserved_bytes is None
                else self.memory_unreserved_bytes.copy()
            ),
        )

    def for_restarts(self) -> HostsSnapshot:
        """Return the hosts with all memory that failovers may use; commitments are shared."""
        most_bytes = self.restart_memory_bytes
        return self if most_bytes is None else replace(self, memory_bytes=most_bytes)

    def whole(self) -> HostsSnapshot:
        """Return the hosts at full capacity, with ``own_vms`` as commitments; see ``OwnVms``."""
        own = self.own_vms
        if own is None:
            return self
        own_bytes = own.memory_bytes.astype(np.int64)
        return replace(
            self,
            memory_bytes=self.memory_bytes + own_bytes,
            memory_committed_bytes=self.memory_committed_bytes + own_bytes,
            cpu_mhz=self.cpu_mhz + own.cpu_mhz,
            cpu_committed_mhz=self.cpu_committed_mhz + own.cpu_committed_mhz,
            cpu_expected_mhz=self.cpu_expected_mhz + own.cpu_expected_mhz,
            own_vms=None,
        )

    def emptied(self) -> HostsSnapshot:
        """Return the hosts as if no VM used their resources."""
        idle = np.zeros_like(self.cpu_mhz)
        return replace(
            self,
            memory_committed_bytes=np.zeros_like(self.memory_bytes),
            cpu_committed_mhz=idle,
            cpu_reserved_mhz=idle,
            cpu_demand_mhz=idle,
            cpu_expected_mhz=idle,
            functions_free=None,
            memory_unreserved_bytes=None,
            gpus_free=None,
            vcpus_free=None,
        )

    def with_as_many(self, request: PlacementRequest, count: int) -> HostsSnapshot:
        """Return the commitments ``[count, H]`` of hosts that were given 0, 1, … of ``request``."""

        def added[Scalar: (np.int64, np.float64)](
            committed: NDArray[Scalar], more: float
        ) -> NDArray[Scalar]:
            # Accumulated in the order of single placements, since sums of floats depend on their
            # order.
            steps = np.full((count, len(committed)), more, committed.dtype)
            steps[0] = committed
            return np.add.accumulate(steps)

        return replace(
            self,
            memory_committed_bytes=added(self.memory_committed_bytes, request.memory_bytes),
            cpu_committed_mhz=added(self.cpu_committed_mhz, request.cpu_mhz),
            cpu_reserved_mhz=added(self.cpu_reserved_mhz, request.reservation_mhz),
            cpu_expected_mhz=added(self.cpu_expected_mhz, request.expected_mhz),
            functions_free=(
                self.functions_free
                if self.functions_free is None or not request.functions
                else added(self.functions_free, -request.functions)
            ),
            gpus_free=(
                self.gpus_free
                if self.gpus_free is None or not request.gpus
                else added(self.gpus_free, -request.gpus)
            ),
            vcpus_free=(
                None if self.vcpus_free is None else added(self.vcpus_free, -request.vcpus_in_all)
            ),
            memory_unreserved_bytes=(
                self.memory_unreserved_bytes
                if self.memory_unreserved_bytes is None or not request.memory_reserved_bytes
                else added(self.memory_unreserved_bytes, -request.memory_reserved_bytes)
            ),
        )

    def commit(self, row: int, request: PlacementRequest, times: int = 1) -> None:
        """Add ``request`` to the commitments of ``row``, in place; ``times=-1`` removes it."""
        self.memory_committed_bytes[row] += times * request.memory_bytes
        self.cpu_committed_mhz[row] += times * request.cpu_mhz
        self.cpu_reserved_mhz[row] += times * request.reservation_mhz
        self.cpu_expected_mhz[row] += times * request.expected_mhz
        if request.functions and self.functions_free is not None:
            self.functions_free[row] -= times * request.functions
        if request.gpus and self.gpus_free is not None:
            self.gpus_free[row] -= times * request.gpus
        if self.vcpus_free is not None:
            self.vcpus_free[row] -= times * request.vcpus_in_all
        if request.memory_reserved_bytes and self.memory_unreserved_bytes is not None:
            self.memory_unreserved_bytes[row] -= times * request.memory_reserved_bytes
        if self.tenancy is not None and request.rules:
            self.tenancy.add(request.rules, row, times)


def fitting(request: PlacementRequest, hosts: HostsSnapshot) -> Mask:
    """Return the hosts ``[H]`` to choose from: the possible ones that break the fewest rules."""
    fits = possible(request, hosts)
    if hosts.tenancy is None or not request.rules or not some(fits):
        return fits
    fits = _with_companions(request, hosts, hosts.tenancy, fits)
    # A concession is one broken "should" rule. A rule that spreads VMs over racks counts once for
    # each of its VMs that the host's rack has more than the emptiest rack.
    concessions = hosts.tenancy.concessions(request.rules, own=request.host_row)
    concessions_if_fits = np.where(fits, concessions, np.iinfo(np.int64).max)
    fewest = concessions_if_fits.min(axis=-1, keepdims=True)
    best: Mask = fits & (concessions_if_fits == fewest)
    return best


def _with_companions(
    request: PlacementRequest, hosts: HostsSnapshot, tenancy: Tenancy, fits: Mask
) -> Mask:
    """Return the hosts that can also take the VMs that have to follow; if there are none, all
    that ``fits`` has.

    Only the first VM of a rule chooses the host for all. Once any VM of the rule is on a host,
    which ``Tenancy.in_use`` reports, the rule itself leads the others there.
    """
    unplaced_groups = (
        hosts.companions[rule]
        for rule in request.rules
        if rule in hosts.companions and not tenancy.in_use(rule)
    )
    followers = [each for each in next(unplaced_groups, ()) if each.vm != request.vm]
    if not followers:
        return fits
    needed_bytes = request.memory_bytes + sum(each.memory_bytes for each in followers)
    fits_all: Mask = fits & (hosts.memory_free_bytes >= needed_bytes)
    for follower in followers[:_MOST_EXAMINED_COMPANIONS]:
        fits_all = fits_all & possible(follower, hosts)
    return fits_all if some(fits_all) else fits


def possible(request: PlacementRequest, hosts: HostsSnapshot) -> Mask:
    """Return the hosts ``[H]`` of the VM's cluster that are in use, have room for it, and break no
    "must" rule.
    """
    return roomy(request, hosts, suitable(request, hosts))


def roomy(request: PlacementRequest, hosts: HostsSnapshot, fits: Mask) -> Mask:
    """Return the hosts ``[H]`` of ``fits`` that have room for the VM.

    A host needs enough of each of the ``AMOUNTS``: free memory, unreserved memory, unreserved CPU,
    vCPUs under the limit per core, SR-IOV functions and GPUs. CPU load is not among them, since
    VMs can share busy processors.
    """
    for amount in AMOUNTS:
        need = amount.need(request)
        if need and (left := amount.left(hosts)) is not None:
            fits = fits & (left >= need - amount.rounding)
    return fits


def suitable(request: PlacementRequest, hosts: HostsSnapshot) -> Mask:
    """Return the hosts ``[H]`` that could have the VM, whatever room their VMs leave."""
    fits: Mask = hosts.of_cluster(request.cluster) & hosts.in_use & (hosts.cores >= request.vcpus)
    if request.allowed is not None:
        fits = fits & request.allowed
    if hosts.tenancy is not None and request.rules:
        fits = fits & ~hosts.tenancy.forbidden(request.rules, own=request.host_row)
    return fits


def near_memory(request: PlacementRequest, hosts: HostsSnapshot) -> Mask:
    """Return the hosts ``[H]`` with room for the VM on one NUMA node, or on those to which it is
    bound.
    """
    if request.wanted is not None:
        return request.wanted
    if hosts.nodes is None:
        return np.ones_like(hosts.in_use)
    return fits_node(
        hosts.nodes,
        cores=hosts.cores,
        memory_bytes=hosts.memory_bytes,
        committed_bytes=hosts.memory_committed_bytes,
        vcpus=request.vcpus,
        vm_bytes=request.memory_bytes,
    )


def broken_rule(request: PlacementRequest, hosts: HostsSnapshot, row: int) -> Rule | None:
    """Return a "must" rule that the VM would break on the host ``row``, if there is one."""
    if hosts.tenancy is None:
        return None
    broken = hosts.tenancy.broken(request.rules, row, own=request.host_row)
    return next((rule for rule in broken if rule.strength.strict), None)
