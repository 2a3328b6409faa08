"""Hosts that leave their pools by order of an operator."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayUnavailable, repeat_while_silent
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.pools.watch import PoolWatch
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1.pools_pb2 import DepartRequest
from fusion.errors import Refused
from fusion.storage.pool_spec import PoolKind
from fusion.storage.replication import RebuildStep

#: Requests to a silent role, after which a departure fails.
ATTEMPTS = 5


@dataclass(eq=False)
class PoolDepartures:
    """Announces departures, which the role of a pool refuses if they would block a VM.

    No return is announced: a host counts again once it is neither withdrawn nor off.
    """

    core: Core
    _: KW_ONLY
    watch: PoolWatch

    def pools_of(self, host: Host) -> list[str]:
        """Return the pools that have disks on ``host``; an added host brings none."""
        specs = {} if host.added else self.watch.client.specs
        return [
            name
            for name, pool in specs.items()
            if pool.kind is not PoolKind.LOCAL and host.name in pool.hosts
        ]

    def has_controller(self, host: Host) -> bool:
        specs = self.watch.client.specs
        return any(host.name in dict(specs[name].controllers) for name in self.pools_of(host))

    async def check(self, host: Host, *, stops_vms: bool = False, for_good: bool = False) -> None:
        """Raise ``Refused`` if ``host`` could not leave now, before any VM is moved for that."""
        for pool in self.pools_of(host):
            request = self._request(host, pool, stops_vms=stops_vms, for_good=for_good)
            request.dry_run = True
            try:
                await self.watch.client.depart(pool, request)
            except ArrayUnavailable:
                raise Refused(
                    f"pool {pool} is not responding, so it may still need host {host.name}; try "
                    "again later"
                ) from None

    async def announce(self, host: Host) -> None:
        """Take ``host`` out of its pools. Raises ``FusionError``."""
        for pool in self.pools_of(host):
            await self._depart(host, pool, for_good=False)

    async def rebuild_without(self, host: Host, task: Task) -> None:
        """Return once the pools of ``host`` have its data elsewhere. Raises ``FusionError``."""
        for pool in self.pools_of(host):
            while await self._depart(host, pool, for_good=True):
                self.core.tasks.set_wait_reason(task, f"pool {pool} is rebuilding the host's data")
                await self._follow_rebuild(pool, host, task)
            self.core.tasks.set_wait_reason(task, "")

    async def _follow_rebuild(self, pool: str, host: Host, task: Task) -> None:
        """Wait for the next change of a pool."""
        version = self.watch.answers[pool].version
        while True:
            await self.core.clock.sleep(self.core.interval_s)
            status = self.watch.status.get(pool)
            if status is None or self.watch.answers[pool].version != version:
                return
            if host.name not in status.missing or status.rebuild != RebuildStep.RUNNING:
                return
            if status.rebuild_host == host.name:
                self.core.tasks.progress(task, status.rebuild_progress)

    async def _depart(self, host: Host, pool: str, *, for_good: bool) -> bool:
        """Return whether the data of the host is still being rebuilt."""
        ask = partial(self.watch.client.depart, pool, self._request(host, pool, for_good=for_good))
        clock, gap_s = self.core.clock, self.core.interval_s
        reply = await repeat_while_silent(ask, ATTEMPTS, clock=clock, gap_s=gap_s)
        await self.watch.refresh([pool])
        return reply.rebuilding

    def _request(
        self, host: Host, pool: str, *, stops_vms: bool = False, for_good: bool = False
    ) -> DepartRequest:
        running = {
            vm.number: vm.name
            for vm in self.core.inventory.vms.values()
            if (vm.host or vm.failing_over)
            and pool in vm.writable_arrays
            and not (vm.host is host and (stops_vms or vm.stops_with_host))
        }
        return DepartRequest(
            host=host.name, vm_number=running, vm_name=running.values(), for_good=for_good
        )
