"""Snapshots of several VMs at one instant, which operators do not see."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, nullcontext
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient, ArrayUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.site_replication.hosts import HoldingHosts, TooSlow
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.snapshots.orders import SnapshotOrders
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.restoring import check_at_rest
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.snapshots.taking import GAPS_S
from cluster.roles.vrm.vms.migration_check import check_not_migrating
from cluster.rpc.v1 import registry_pb2
from cluster.runtime.interruption import Interruption
from fusion.errors import FusionError, Refused
from fusion.vms.states import VmState

#: Longest pause of guests at the first attempt, and at any.
FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.15, 2.0


class NoInstant(Refused):
    """There was no instant at which all VMs could be paused."""


@dataclass(eq=False)
class JointSnapshots:
    """Takes snapshots that are all of one instant, or none."""

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    orders: SnapshotOrders
    hosts: HoldingHosts
    arrays: SnapshotArrays
    locks: ArrayClient

    async def take(
        self, vms: Sequence[Vm], user: ImageUser, interruption: Interruption | None = None
    ) -> tuple[list[VmSnapshot], float]:
        """Return a snapshot of each VM with a reference by ``user``, and their instant.

        VMs that cannot be paused now are waited for. Raises ``NoInstant`` after several attempts.
        An ``interruption`` ends the wait, but no attempt: that would leave guests paused.
        """
        pause_s, gaps_s = FIRST_PAUSE_S, list(GAPS_S)
        while True:
            try:
                return await self._attempt(vms, user, pause_s)
            except (Refused, ArrayUnavailable) as failure:
                if not gaps_s:
                    raise NoInstant(str(failure)) from None
                if isinstance(failure, TooSlow):  # a late copy is worse than a longer pause
                    pause_s = min(3.0 * pause_s, LONGEST_PAUSE_S)
            with interruption or nullcontext():
                await self.core.clock.sleep(gaps_s.pop(0))

    async def _attempt(
        self, vms: Sequence[Vm], user: ImageUser, pause_s: float
    ) -> tuple[list[VmSnapshot], float]:
        hosts = [self._source(vm) for vm in vms]
        with self.core.store.transaction():
            snapshots = [self.log.add(vm, f"for {user}", hidden=True) for vm in vms]
            for snapshot in snapshots:
                self.log.references.add(snapshot.number, user)
        try:
            with ExitStack() as busy:
                for vm in vms:
                    busy.enter_context(self.orders.instant(vm))
                instant_s = await self._freeze(snapshots, hosts, pause_s)
        except FusionError:
            with self.core.store.transaction():
                for snapshot in snapshots:
                    self.log.give_up(snapshot)
            for snapshot in snapshots:
                self.core.spawn(self.orders.drop(snapshot))
            raise
        with self.core.store.transaction():
            for snapshot in snapshots:
                self.log.complete(snapshot)
        return snapshots, instant_s

    def _source(self, vm: Vm, *, ours: bool = False) -> Host | None:
        """Return the host of a VM, ``None`` if it is at rest.

        Raises ``Refused`` if that is about to change, or during an order that is not ``ours``.
        """
        if vm.deleted:
            raise Refused(f"VM {vm.title} was deleted")
        if not ours:
            self.orders.check_free(vm)
            if vm.moving_arrays:  # the snapshot might lack a volume that it counts as having
                raise Refused(f"a volume of VM {vm.title} is being attached or detached")
        with vm.holds.unbarred():  # its last changes are copied while it may not start here
            check_not_migrating(vm, self.core.migrations)
        if vm.state is VmState.RUNNING and vm.host is not None:
            return vm.host
        if not _rests_otherwise(vm):
            check_at_rest(vm, "only running, paused, hibernated or stopped VMs can be copied")
        return None

    async def _freeze(
        self, snapshots: Sequence[VmSnapshot], hosts: Sequence[Host | None], pause_s: float
    ) -> float:
        """Have all volumes frozen as they are at one instant; return that.

        VMs at rest are barred from starting before, and frozen after it: a start in between ends
        the attempt, since it has a higher epoch.
        """
        pairs = list(zip(hosts, snapshots, strict=True))
        resting = [snapshot for host, snapshot in pairs if host is None]
        running = [(host, snapshot) for host, snapshot in pairs if host is not None]
        await self.bar_older_epochs([snapshot.vm for snapshot in resting])
        instant_s = self.core.clock.now()
        if running:
            name = str(running[0][1].number)
            await self.hosts.hold(name, running, pause_s)
            instant_s = self.core.clock.now()
            await self.hosts.release(name, running)
        await self.freeze_resting(resting)
        for snapshot in snapshots:
            if snapshot.vm.epoch != snapshot.epoch or snapshot.vm.deleted:
                raise Refused(f"VM {snapshot.vm.title} was started or lost in the meantime")
        for snapshot in resting:
            if self._source(snapshot.vm, ours=True) is not None:
                raise Refused(f"VM {snapshot.vm.title} resumed in the meantime")
        return instant_s

    async def bar_older_epochs(self, vms: Iterable[Vm]) -> None:
        """Have the arrays of VMs refuse whatever is older than their present epochs."""
        epochs = defaultdict[str, dict[int, int]](dict)
        for vm in vms:
            for array in vm.spec.arrays:
                epochs[array][vm.number] = vm.epoch
        await asyncio.gather(*(self.locks.fence(array, those) for array, those in epochs.items()))

    async def freeze_resting(self, snapshots: Iterable[VmSnapshot]) -> None:
        """Have arrays take snapshots of VMs that no host has, at their epochs."""
        await asyncio.gather(
            *(
                self.arrays.take(array, snapshot, for_copy=True)
                for snapshot in snapshots
                for array in snapshot.vm.spec.arrays
            )
        )


def _rests_otherwise(vm: Vm) -> bool:
    """Return whether ``vm`` writes nothing although it is not stopped for good.

    A copy of another VM is creating. Hosts resume those that they have paused themselves.
    """
    if vm.state in (VmState.HIBERNATED, VmState.CREATING):
        return True
    if vm.failing_over and vm.state is VmState.STOPPED:  # it may wait long for a host
        return vm.host is None and vm.operation is None and not vm.being_fenced
    held = vm.held != registry_pb2.HOLD_CAUSE_UNSPECIFIED
    return vm.state is VmState.PAUSED and vm.operation is None and not held
