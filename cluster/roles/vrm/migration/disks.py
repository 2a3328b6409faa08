"""Local volumes in migrations: their space at the destination, and their place afterwards.

The role of local datastores moves them when it hands the VM over, provided that their space is
reserved. The VRM ends that reservation before it ends the migration. So none is left behind, and no
late hand-over moves volumes that the VRM has on record at the source.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress

from cluster.roles.vrm.agents.array_client import ArrayCalls, repeat_while_silent
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.migration_log import Migration
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc.v1 import disk_moves_pb2 as pb
from cluster.rpc.v1.disk_moves_pb2_grpc import ArrayDiskMovesStub
from cluster.runtime.network import Network
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, Refused
from fusion.spec import VmSpec
from fusion.storage.catalog import Catalog
from fusion.storage.local_copies import datastores_on
from fusion.storage.local_volumes import choose_datastores, local_space, moved_to
from fusion.storage.pool_spec import LOCAL_ROLE

#: Attempts to reserve space, one heartbeat interval apart.
ATTEMPTS = 3


class MigratingDisks(ArrayCalls[ArrayDiskMovesStub]):
    """Requests about the volumes of migrations, and the space that was free at the last reading."""

    def __init__(self, core: Core, catalog: Catalog, network: Network) -> None:
        super().__init__(network, ArrayDiskMovesStub, core.inventory.datacenter.renewal_s)
        self._core = core
        self._catalog = catalog
        #: Free or reserved space of each local datastore at the last reading.
        self._free_bytes = {name: catalog.capacity_bytes[name] for name in catalog.host_of}
        #: True within ``given_space``, where nothing is read.
        self._is_space_given = False

    async def read_space(self) -> None:
        """Read the free space for the next decisions. Raises ``ArrayUnavailable``."""
        if self._catalog.host_of and not self._is_space_given:
            request = pb.ReadLocalSpaceRequest()
            reply = await self._call(LOCAL_ROLE, lambda stub: stub.ReadLocalSpace, request)
            self._free_bytes = dict(zip(reply.datastore, reply.free_bytes, strict=True))

    @contextmanager
    def given_space(self, free_bytes: dict[str, int]) -> Iterator[None]:
        """Use ``free_bytes`` in place of a reading, for a plan that must leave no trace."""
        before, self._free_bytes, self._is_space_given = self._free_bytes, free_bytes, True
        try:
            yield
        finally:
            self._free_bytes, self._is_space_given = before, False

    def free_on(self, host: Host) -> dict[str, int | None]:
        """Return the local datastores of ``host`` as ``HostFacts`` has them."""
        if host.added or not self._catalog.local_to.get(host.name):
            return {}
        return self._free_beside(self._core.migrations.under_way(), host)

    def _free_beside(self, migrations: Iterable[Migration], host: Host) -> dict[str, int | None]:
        names = self._catalog.local_to.get(host.name, ())
        coming = Counter[str]()
        for each in migrations:
            if each.destination is host and each.settings.with_disks:
                cluster = self._core.inventory.cluster(host.spec.cluster)
                coming += local_space(self.spec_after(each), cluster, filled=True)
        usable = [it for it in names if it in self._free_bytes and it not in self._catalog.closed]
        return {it: self._free_bytes[it] - coming[it] if it in usable else None for it in names}

    def plan_datastores(self, vm: Vm, destination: Host) -> list[str]:
        """Return a datastore for each local volume of ``vm``, whose migration is to be queued.

        Waiting migrations count too. Thin volumes give their reservation back, so a later choice
        would depend on which migrations have ended, and no plan could know it.
        """
        cluster = self._core.inventory.cluster(destination.spec.cluster)
        free_bytes = self._free_beside(self._core.migrations.open(), destination)
        return choose_datastores(vm.spec, cluster, destination.name, free_bytes)

    def confirm_datastores(self, migration: Migration, destination: Host) -> list[str]:
        """Return the datastores with which ``migration`` starts: the planned ones, if they fit."""
        spec = migration.vm.spec
        if migration.settings.to_copy:
            return datastores_on(spec, destination.name)
        cluster = self._core.inventory.cluster(destination.spec.cluster)
        free_bytes = self.free_on(destination)
        planned = migration.datastores.split()
        return choose_datastores(spec, cluster, destination.name, free_bytes, planned)

    def spec_after(self, migration: Migration) -> VmSpec:
        """Return the VM as it is at the destination."""
        spec, host = migration.vm.spec, migration.target.name
        datastores = migration.datastores.split()
        if not datastores:  # an earlier version began it, and chose without regard to space
            unlimited = dict.fromkeys(self._catalog.local_to.get(host, ()), math.inf)
            cluster = self._core.inventory.cluster(spec.cluster)
            datastores = choose_datastores(spec, cluster, host, unlimited)
        return moved_to(spec, host, datastores)

    async def reserve(self, migration: Migration) -> None:
        """Reserve space at the destination. Raises ``FusionError``."""
        targets = [each.datastore for each in self.spec_after(migration).volumes if each.host]
        request = pb.ReserveDisksRequest(move=_id(migration), datastores=targets)
        state = await repeat_while_silent(
            lambda: self._call(LOCAL_ROLE, lambda stub: stub.ReserveDisks, request),
            ATTEMPTS,
            clock=self._core.clock,
            gap_s=self._core.interval_s,
        )
        if state.failure:
            raise Refused(typed_reason(state.failure, state.lacks_room))

    async def failure(self, migration: Migration) -> str:
        """Return why the volumes cannot move any more, if that is known."""
        with suppress(FusionError):
            state = await self._call(LOCAL_ROLE, lambda stub: stub.ReadDiskMove, _id(migration))
            if state.host != migration.target.name:
                return typed_reason(state.failure, state.lacks_room)
        return ""

    async def end(self, migration: Migration) -> pb.DiskMoveState:
        """End the reservation, however long that takes, and store where the volumes are."""
        while True:
            with suppress(FusionError):
                state = await self._call(LOCAL_ROLE, lambda stub: stub.EndDiskMove, _id(migration))
                await self.read_space()
                break
            await self._core.clock.sleep(self._core.interval_s)
        vm = migration.vm
        if state.host == migration.target.name and not vm.deleted:
            spec = self.spec_after(migration)
            self._core.inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)
        return state


def _id(migration: Migration) -> pb.DiskMoveId:
    return pb.DiskMoveId(vm_number=migration.vm.number, epoch=migration.epoch_there)
