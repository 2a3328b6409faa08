"""State and services that every capability of the VRM uses."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field

from cluster.roles.vrm.interfaces.autostarts import Autostarts, NoAutostarts
from cluster.roles.vrm.interfaces.balancing import Balancing, NoBalancing
from cluster.roles.vrm.interfaces.disk_copies import DiskCopies, NoDiskCopies
from cluster.roles.vrm.interfaces.guest_clusters import GuestClusters, NoGuestClusters
from cluster.roles.vrm.interfaces.linked_clones import LinkedClones, NoLinkedClones
from cluster.roles.vrm.interfaces.management import AlwaysUp, Management
from cluster.roles.vrm.interfaces.pools import NoPools, Pools
from cluster.roles.vrm.interfaces.resume import NoResume, Resume
from cluster.roles.vrm.interfaces.rolling import NoRolling, Rolling
from cluster.roles.vrm.interfaces.standby_hosts import NoStandbyHosts, StandbyHosts
from cluster.roles.vrm.interfaces.swap_files import NoSwapFiles, SwapFiles
from cluster.roles.vrm.interfaces.switch import NoSwitch, Switch
from cluster.roles.vrm.interfaces.volumes import NoVolumes, Volumes
from cluster.roles.vrm.inventory.evacuated import Evacuated
from cluster.roles.vrm.inventory.failover_log import FailoverLog
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.migration_log import MigrationLog
from cluster.roles.vrm.inventory.operations import VmOperations
from cluster.roles.vrm.inventory.pair_log import PairLog
from cluster.roles.vrm.inventory.storage_reach import StorageReach
from cluster.roles.vrm.inventory.takeover_log import TakeoverLog
from cluster.roles.vrm.inventory.vm_health import HealthRule
from cluster.roles.vrm.inventory.wait_log import WaitLog
from cluster.roles.vrm.published import Published
from cluster.roles.vrm.tasks.events import Events
from cluster.roles.vrm.tasks.kinds import TaskKinds
from cluster.roles.vrm.tasks.outcomes import Outcomes
from cluster.roles.vrm.tasks.spawn import Spawn
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Tasks
from cluster.runtime.clock import Clock
from cluster.runtime.program_data import NoPrograms, ProgramData
from fusion.spec import Datacenter


@dataclass(eq=False, slots=True)
class Core:
    """State and services of one run of the VRM, with a ``generation`` above all earlier ones.

    ``interval_s`` is the time between two heartbeats of a host.
    """

    store: VrmStore
    clock: Clock
    spawn: Spawn
    interval_s: float
    generation: int
    tasks: Tasks
    kinds: TaskKinds
    events: Events
    inventory: Inventory
    operations: VmOperations
    failovers: FailoverLog
    waits: WaitLog
    health: HealthRule
    migrations: MigrationLog
    evacuated: Evacuated
    pairs: PairLog
    takeovers: TakeoverLog
    reach: StorageReach
    hooks: Hooks
    outcomes: Outcomes
    published: Published

    # Each capability replaces its null object while it is built. Read these fields at each call,
    # because a reference taken during construction may keep the null object.
    management: Management = field(default_factory=AlwaysUp)
    pools: Pools = field(default_factory=NoPools)
    disk_copies: DiskCopies = field(default_factory=NoDiskCopies)
    linked_clones: LinkedClones = field(default_factory=NoLinkedClones)
    volumes: Volumes = field(default_factory=NoVolumes)
    swap_files: SwapFiles = field(default_factory=NoSwapFiles)
    guest_clusters: GuestClusters = field(default_factory=NoGuestClusters)
    resume: Resume = field(default_factory=NoResume)
    autostarts: Autostarts = field(default_factory=NoAutostarts)
    program_data: ProgramData = field(default_factory=NoPrograms)
    switch: Switch = field(default_factory=NoSwitch)
    balancing: Balancing = field(default_factory=NoBalancing)
    rolling: Rolling = field(default_factory=NoRolling)
    standby_hosts: StandbyHosts = field(default_factory=NoStandbyHosts)

    @staticmethod
    def open(datacenter: Datacenter, store: VrmStore, clock: Clock, spawn: Spawn) -> Core:
        """Raise and store the generation, then read all state from ``store``."""
        generation = store.raise_counter("generation")
        tasks, inventory = Tasks(store, clock), Inventory.open(store, datacenter, clock.now)
        events = Events(store, clock, inventory.name_of_vm)
        reach = StorageReach(inventory.hosts, [array.name for array in datacenter.arrays])
        inventory.hooks.hosts_changed.follow(lambda _: reach.count_again())
        waits = WaitLog(store)
        return Core(
            store=store,
            clock=clock,
            spawn=spawn,
            interval_s=datacenter.heartbeat_interval_s,
            generation=generation,
            tasks=tasks,
            kinds=TaskKinds(),
            events=events,
            inventory=inventory,
            operations=VmOperations(inventory),
            failovers=FailoverLog(store, inventory, tasks),
            waits=waits,
            health=HealthRule(datacenter, waits),
            migrations=MigrationLog(store, inventory, tasks),
            evacuated=Evacuated(store),
            pairs=PairLog(store, inventory),
            takeovers=TakeoverLog(store),
            reach=reach,
            hooks=inventory.hooks,
            outcomes=Outcomes(tasks, events),
            published=Published(),
        )

    async def wait_for_last_step(self, name: str) -> None:
        """Wait briefly for an operation on the VM ``name`` whose task has ended already.

        A migration asks its destination once more then, and a program's next order comes sooner.
        """
        vm = self.inventory.known_vm(name)
        if vm is not None and vm.operation is not None and vm.operation.task.ended:
            with suppress(TimeoutError):
                async with self.clock.timeout(self.interval_s):
                    await vm.operation.answered.wait()
