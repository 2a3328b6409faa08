"""Read-only view of the VRM for invariants, reports and tests."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cluster.roles.vrm.availability.pending_losses import why_not_restarted
from cluster.roles.vrm.balancing.recommendations import RecommendationLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.image_orders import image_task
from cluster.roles.vrm.inventory.migration_log import Migration
from cluster.roles.vrm.inventory.pair_log import Pair
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.tasks.events import Event
from cluster.roles.vrm.vms import deployment
from cluster.roles.vrm.volumes.copies import VolumeCopies
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from fusion.hosts.states import HostState
from fusion.settings.balancing import Rule
from fusion.spec import ClusterSpec, VmSpec
from fusion.storage.local_copies import FROM_COPY
from fusion.storage.local_volumes import is_all_local
from fusion.vms.states import VmHealth, VmState


@dataclass(frozen=True, slots=True)
class HostFact:
    """A host of the inventory."""

    name: str
    state: HostState
    incarnation: int
    standby: bool


class VmFact(NamedTuple):
    """A VM of the inventory; ``host`` is empty if it is on none."""

    number: int
    spec: VmSpec
    state: VmState
    desired: Desired
    host: str
    epoch: int
    under_way: bool
    given_up_for: str = ""


class TaskFact(NamedTuple):
    """A stored task."""

    id: str
    kind: str
    entity: str
    status: str
    reason: str
    started_s: float
    ended: bool
    ended_s: float
    entity_name: str
    mode: str


@dataclass(frozen=True, slots=True)
class InventorySnapshot:
    """The inventory at one revision, as columns: hosts by their row ``[H]``, VMs by number ``[N]``.

    States are the numbers of the protocol, 0 for a number without a VM; ``vm_host_row`` is -1 for a
    VM that is on no host.
    """

    generation: int
    revision: int
    host_state: NDArray[np.int8]
    host_memory_committed_bytes: NDArray[np.int64]
    vm_state: NDArray[np.int8]
    vm_host_row: NDArray[np.int64]
    vm_epoch: NDArray[np.int64]


class VrmInspection:
    """Inventory, tasks, events and records of one run of the VRM."""

    def __init__(
        self,
        core: Core,
        *,
        start_failures: Mapping[str, str],
        rules: RuleStore,
        network: DistributedSwitch | None,
    ) -> None:
        self.generation = core.generation
        self._inventory = core.inventory
        self._tasks = core.tasks
        self._failovers = core.failovers
        self._migrations = core.migrations
        self._pairs = core.pairs
        self._events = core.events
        self._store = core.store
        self._core = core
        #: Returns the part of a class that a capability shows; to be read only.
        self.part = core.published.part
        #: Adds the VRM's services to a server, for readers in the same thread.
        self.register = core.published.register
        #: Recommendations of balancing and power management.
        self.recommendations = self.part(RecommendationLog)
        #: The distributed switch, if there is one; to be read only.
        self.network = network
        #: Snapshots of VMs, and restores; to be read only.
        self.snapshots = self.part(SnapshotLog)
        #: Volumes, also those of no VM; to be read only.
        self.volumes = self.part(VolumeLog)
        #: Snapshots of single volumes; to be read only.
        self.volume_snapshots = self.part(VolumeSnapshotLog)
        #: Copies of volumes; to be read only.
        self.volume_copies = self.part(VolumeCopies)
        #: Reasons for which VMs of the datacenter file did not start at the launch, by name.
        self.start_failures = start_failures
        self._rules = rules

    def management_down(self) -> str:
        """Return a clause on why management is down; empty while it is up."""
        return self._core.management.why_down()

    @property
    def revision(self) -> int:
        """Counter that rises whenever a host or VM is added, removed or changed."""
        return self._inventory.revisions.total

    @property
    def changes(self) -> object:
        """Something that differs after each change of the inventory or a task, and each event.

        The mere progress of a task is no change, or else no long task would ever be quiet.
        """
        task_changes = self._tasks.changes - self._tasks.progress_changes
        return self.generation, self.revision, task_changes, self._events.last

    @property
    def configurations(self) -> int:
        """Number of changes of VM specifications."""
        return self._inventory.revisions.configured

    @property
    def desires(self) -> int:
        """Counter of changes of the states that VMs are wanted to have, and of failed starts."""
        return self._inventory.revisions.desired + len(self.start_failures)

    @property
    def deploying(self) -> bool:
        """Whether VM groups of the datacenter file are still created and started."""
        return any(task.kind == deployment.KIND for task in self._tasks.under_way())

    @property
    def rules(self) -> Sequence[tuple[str, Rule]]:
        """Rules for the hosts of VMs, with their clusters."""
        return self._rules.all()

    @property
    def rules_revision(self) -> int:
        """Counter of changes of rules."""
        return self._rules.revision

    def snapshot(self) -> InventorySnapshot:
        """Return a copy of the inventory's columns."""
        hosts, vms = self._inventory.host_figures, self._inventory.vm_figures
        return InventorySnapshot(
            generation=self.generation,
            revision=self._inventory.revisions.total,
            host_state=hosts.state.copy(),
            host_memory_committed_bytes=hosts.memory_committed_bytes.copy(),
            vm_state=vms.state.copy(),
            vm_host_row=vms.host_row.copy(),
            vm_epoch=vms.epoch.copy(),
        )

    def under_way(self, number: int) -> bool:
        """Return whether an operation on VM ``number`` has begun and not ended."""
        vm = self._inventory.vms.get(number)
        return vm is not None and _under_way(vm)

    def cluster(self, name: str) -> ClusterSpec:
        """Return the present settings of a cluster."""
        return self._inventory.cluster(name)

    def hosts(self) -> list[HostFact]:
        return [
            HostFact(host.name, host.state, host.incarnation, host.standby)
            for host in self._inventory.hosts
        ]

    def has_restarted_from_copy(self, vm: str, *, before_resume: bool = False) -> bool:
        """Return whether the VM with this id has lost writes and snapshots by such a restart."""
        query = "SELECT 1 FROM events WHERE kind = ? AND vm = ?"
        if before_resume:
            resumed = "SELECT max(number) FROM events WHERE kind = 'datacenter.resumed'"
            query += f" AND number < ({resumed})"
        return bool(self._store.read(query, (FROM_COPY, vm)))

    def vms(self) -> list[VmFact]:
        return [_fact_of(vm) for vm in self._inventory.vms.values()]

    def vm_healths(self) -> list[str]:
        """Return the health of each of ``vms``."""
        return [health.value for health in self._core.health.of(self._inventory.vms.values())]

    def waiting_vms(self, numbers: Iterable[int]) -> list[int]:
        """Return those of ``numbers`` whose VMs are waiting for a host."""
        vms = [self._inventory.vms[it] for it in numbers if it in self._inventory.vms]
        healths = zip(vms, self._core.health.of(vms) if vms else (), strict=True)
        return [vm.number for vm, health in healths if health is VmHealth.WAITING]

    def vms_of(self, numbers: Iterable[int]) -> list[VmFact]:
        """Return the VMs of those ``numbers`` that exist."""
        vms = self._inventory.vms
        return [_fact_of(vms[number]) for number in numbers if number in vms]

    def configuration(self, number: int) -> tuple[VmSpec | None, str]:
        """Return specification and host of VM ``number``; ``None`` and empty if there is none."""
        vm = self._inventory.vms.get(number)
        if vm is None:
            return None, ""
        return vm.spec, vm.host.spec.name if vm.host is not None else ""

    def tasks(self) -> list[TaskFact]:
        return [
            TaskFact(  # positional arguments take half the time
                task.id,
                task.kind,
                task.entity,
                task.status,
                task.reason,
                task.started_s,
                task.ended,
                task.ended_s,
                task.entity_name,
                task.mode,
            )
            for task in self._tasks.all()
        ]

    def failovers(self) -> list[Failover]:
        """Return copies of all stored failovers, oldest first."""
        return self._failovers.snapshot()

    def migrations(self) -> list[Migration]:
        """Return copies of all stored migrations, oldest first."""
        return self._migrations.snapshot()

    def active_migration(self, number: int) -> Migration | None:
        """Return the migration of VM ``number`` that is under way, if there is one."""
        vm = self._inventory.vms.get(number)
        return self._migrations.active(vm) if vm is not None else None

    def pairs(self) -> Sequence[Pair]:
        """Return the records of all protected VMs; to be read only."""
        return self._pairs.all()

    def active_pair(self, number: int) -> Pair | None:
        """Return the pair under way of VM ``number``, whose hosts decide on its owner."""
        vm = self._inventory.vms.get(number)
        return vm.pair if vm is not None else None

    def image_order_under_way(self, number: int) -> bool:
        """Return whether VM number ``number`` is to hibernate or to wake."""
        vm = self._inventory.vms.get(number)
        return vm is not None and vm.holds.holder(Hold.PLACE) is not None

    def is_abandoned(self, number: int) -> bool:
        """Return whether VM ``number`` has to run, and nothing is under way that decides on it."""
        vm = self._inventory.vms.get(number)
        if vm is None or why_not_restarted(self._inventory, vm):
            return False
        if is_all_local(vm.spec) and vm.host is not None and vm.host.state is HostState.FAULTY:
            return False  # it may still run, and no other host could start it
        stores_memory = image_task(vm) is not None
        decided = vm.failing_over or vm.recovering or vm.pair is not None or stores_memory
        return not (decided or vm.awaits_resume) and self._migrations.active(vm) is None

    def outlasting_holds(self) -> list[tuple[int, str]]:
        """Return the VMs that are held by a task that has ended, by number, and the task."""
        return [
            (vm.number, task.id)
            for vm in self._inventory.vms.values()
            for task in vm.holds.tasks
            if task.ended
        ]

    def events(self, names: Sequence[str], last: int) -> list[Event]:
        """Return the ``last`` events about any of ``names``, hosts or VMs, in order."""
        return self._events.about(names, last)


def _fact_of(vm: Vm) -> VmFact:
    host = vm.host.name if vm.host is not None else ""
    # Positional arguments take half the time.
    return VmFact(
        vm.number, vm.spec, vm.state, vm.desired, host, vm.epoch, _under_way(vm), vm.given_up_for
    )


def _under_way(vm: Vm) -> bool:
    busy = vm.operation is not None or vm.holds.holder(Hold.CHANGE) is not None or vm.failing_over
    return busy or vm.awaits_resume or (vm.pair is not None and vm.pair.undecided)
