"""Effects of a loss in a study, for each cluster that it concerns and for all of them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import StrEnum

from fusion.base.shared_reasons import SharedReason
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates.words import reason_for
from fusion.studies.pool_losses import PoolLoss

#: Reason for a VM that has no room as the VMs are placed, in a cluster with automatic DRS.
DRS_MAY_HELP = f"{reason_for(WaitCause.NO_ROOM)}; DRS may free up capacity"


class Lack(StrEnum):
    """What is missing after a loss. Where several things are, answers name the first."""

    QUORUM = "quorum"
    MANAGEMENT = "management"
    #: The array or datastore of a VM is among the lost parts.
    STORAGE = "storage"
    #: No other host has room for the copy of a replicated VM, or for its swap file.
    COPY = "copy"
    #: A replicated VM has no HA, and nothing else starts it from a copy.
    HA_FOR_COPY = "ha_for_copy"
    LOCAL_DISKS = "local_disks"
    PINNED_HOST = "pinned_host"
    #: A rule bars a VM from all remaining hosts.
    RULE = "rule"
    #: No remaining host can take a VM for any other reason.
    HOST = "host"
    #: All VMs restart, but only by overfilling hosts.
    MEMORY = "memory"
    CPU = "cpu"
    #: A pool blocks VMs, or has no room for its data.
    POOL = "pool"
    #: All VMs restart, but exceed the limits that a planner has set.
    LIMITS = "limits"


#: Lacks of VMs that are bound to their hosts, against which further hosts do not help.
OF_LOCAL_VOLUMES = Lack.COPY, Lack.HA_FOR_COPY, Lack.LOCAL_DISKS
OF_BOUND_VMS = *OF_LOCAL_VOLUMES, Lack.PINNED_HOST


@dataclass(frozen=True, slots=True)
class ClusterLoss:
    """Effect of a loss on one cluster. Loads are shares of what its remaining hosts have."""

    cluster: str
    #: VMs that ran on lost hosts, lost their disks, or were reset with their host.
    vms: int
    #: VMs that nothing restarts: those ``left_out``, and those that are started ``by_hand``.
    stay_down: tuple[SharedReason, ...]
    #: VMs that cannot run, because they have ``no_host`` or ``no_disks``.
    left_out: tuple[SharedReason, ...]
    no_host: int
    no_disks: int
    #: VMs without HA that have room, and that an operator has to start.
    by_hand: int
    #: Hosts to which restarts have given more VMs than their memory holds, the fullest first.
    overfilled: tuple[str, ...]
    memory_load: float
    #: Highest demand for the processors of a host, which is the ``busiest``; empty without hosts.
    cpu_load: float
    busiest: str
    #: Share of the time in which the VMs of any host demand more than it has.
    cpu_short: float
    #: Whether that is more than a study tolerates.
    lacks_cpu: bool

    @property
    def harm(self) -> tuple[float, ...]:
        """Key by which worse losses are greater. It has only zeros for a harmless one."""
        overfilling = self.memory_load if self.overfilled else 0.0
        down = sum(len(reason.vms) for reason in self.stay_down)
        return down, self.no_host + self.no_disks, overfilling, self.cpu_short

    @property
    def load(self) -> float:
        return max(self.memory_load, self.cpu_load)


@dataclass(frozen=True, slots=True)
class Loss:
    """Effect of losing ``hosts`` or storage. Only the ``clusters`` that it concerns count.

    ``staying_down`` has the VMs that do not return by themselves, with reasons in the words of all
    answers. Of these, the ones ``left_out`` cannot run even if an operator starts them, and the
    ``blocked`` ones wait for a pool or a local datastore. ``without_standby`` is the number of
    protected VMs that find no new standby. ``lacks`` has what each VM that is left out lacks.
    """

    what: str
    hosts: tuple[str, ...]
    clusters: tuple[ClusterLoss, ...]
    staying_down: dict[str, str]
    left_out: tuple[SharedReason, ...]
    blocked: tuple[SharedReason, ...]
    without_standby: int
    pools: tuple[PoolLoss, ...]
    lacks: dict[str, Lack]

    @property
    def awaiting_drs(self) -> list[str]:
        """Those of the VMs without room for which DRS may make some, as a simulation would show."""
        return [vm for vm, reason in self.staying_down.items() if reason == DRS_MAY_HELP]

    @property
    def vms(self) -> int:
        return sum(each.vms for each in self.clusters)

    @property
    def without_host(self) -> int:
        """Number of VMs that cannot run, for any reason."""
        return sum(len(reason.vms) for reason in self.left_out)

    @property
    def by_hand(self) -> int:
        return sum(each.by_hand for each in self.clusters)

    @property
    def overfilled(self) -> tuple[str, ...]:
        return tuple(host for each in self.clusters for host in each.overfilled)

    @property
    def leaves_pool_degraded(self) -> bool:
        return any(pool.rebuilt_s is None for pool in self.pools)

    @property
    def memory_load(self) -> float:
        return max((each.memory_load for each in self.clusters), default=0.0)

    @property
    def cpu_load(self) -> float:
        return max((each.cpu_load for each in self.clusters), default=0.0)

    @property
    def cpu_short(self) -> float:
        return max((each.cpu_short for each in self.clusters), default=0.0)

    @property
    def busiest(self) -> str:
        return max(((each.cpu_load, each.busiest) for each in self.clusters), default=(0, ""))[1]

    @property
    def harm(self) -> tuple[tuple[float, ...], ...]:
        """Key by which worse losses are greater: by the VMs that stay down, then by clusters."""
        of_pools = max((pool.harm for pool in self.pools), default=()) if self.left_out else ()
        of_clusters = max(((*each.harm, each.load) for each in self.clusters), default=())
        return (len(self.staying_down), self.without_host), of_pools, of_clusters


@dataclass(frozen=True, slots=True)
class ClusterLosses:
    """Effects of several losses on one cluster by the names of the losses, the worst first."""

    cluster: str
    effects: dict[str, ClusterLoss] = field(default_factory=dict)
    #: Pools that cannot rebuild after one of the losses.
    degraded_pools: set[str] = field(default_factory=set)

    @property
    def worst(self) -> tuple[str, ClusterLoss]:
        return next(iter(self.effects.items()))


def by_cluster(losses: Iterable[Loss]) -> list[ClusterLosses]:
    """Return the clusters that ``losses`` concern, the one with the worst effect first."""
    effects = [(loss, effect) for loss in losses for effect in loss.clusters]
    effects.sort(key=lambda each: (each[1].harm, each[1].load), reverse=True)
    found: dict[str, ClusterLosses] = {}
    for loss, effect in effects:
        cluster = found.setdefault(effect.cluster, ClusterLosses(effect.cluster))
        cluster.effects[loss.what] = effect
        if len(loss.clusters) == 1:  # else the pool may be that of another cluster
            cluster.degraded_pools.update(it.pool for it in loss.pools if it.rebuilt_s is None)
    return list(found.values())
