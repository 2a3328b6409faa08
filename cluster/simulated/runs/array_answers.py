"""Answers of the VRM for which it would ask arrays, from the arrays' own data."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator
from functools import partial

import grpc

from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.storage.pool_status import status_of as pool_status
from cluster.roles.vrm import messages
from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.roles.vrm.migration.disks import MigratingDisks
from cluster.roles.vrm.pools.service import PoolsService
from cluster.roles.vrm.snapshots.service import VmSnapshotsService
from cluster.roles.vrm.volumes.reservations import ReservationService
from cluster.rpc.errors import status_of
from cluster.rpc.v1 import snapshots_pb2, snapshots_pb2_grpc, storage_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.pools_pb2 import PoolStates, ReadPoolStatesQuery
from cluster.rpc.v1.shared_volumes_pb2 import GetReservationQuery, ReservationEntry
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from cluster.simulated.network.direct import DirectChannel, Replaced, at_once, failure
from cluster.simulated.network.serving import Handlers
from cluster.simulated.world.world import SimulatedWorld
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError
from fusion.storage.catalog import Catalog
from fusion.storage.reservations import Reservation

#: Methods that read the space of local datastores.
_PLANS = ("/fusion.v1.Vrm/PlanMigration", "/fusion.v1.RollingMaintenance/PlanRoll")


class ArrayAnswers:
    """Replacements of methods, which leave no trace in a run."""

    def __init__(self, world: SimulatedWorld, handlers: Handlers) -> None:
        self._world = world
        vrm = DirectChannel(handlers, {})
        self._volumes = VolumesStub(vrm)
        self._plans = {name: partial(self._plan, vrm.unary_unary(name)) for name in _PLANS}
        self._snapshots = snapshots_pb2_grpc.VmSnapshotsStub(vrm)

    @property
    def methods(self) -> Replaced:
        return {
            "/fusion.v1.Vrm/ListDatastores": self._list_datastores,
            "/fusion.v1.Pools/ReadPoolStates": self._read_pool_states,
            "/fusion.v1.Reservations/GetReservation": self._get_reservation,
            "/fusion.v1.Volumes/ListVolumes": self._list_volumes,
            "/fusion.v1.Volumes/ListVolumeSnapshots": self._list_volume_snapshots,
            "/fusion.v1.VmSnapshots/ListVmSnapshots": self._list_snapshots,
            **self._plans,
        }

    def _answering(self) -> Iterator[tuple[str, ArrayInspection]]:
        """Yield the arrays that would answer the VRM."""
        for name, array in self._world.arrays.items():
            cut = self._world.wires.is_cut
            away = cut(VRM, name, Plane.STORAGE) or cut(name, VRM, Plane.STORAGE)
            if array.facts is not None and self._world.array_process(name) and not away:
                yield name, array.facts

    def _list_datastores(
        self, request: vrm_pb2.ListDatastoresQuery
    ) -> vrm_pb2.ListDatastoresAnswer:
        answer, there = vrm_pb2.ListDatastoresAnswer(), dict(self._answering())
        vrm = self._world.vrm_facts
        launched = self._world.datacenter.arrays
        catalog = Catalog(launched) if vrm is None else vrm.part(DatastoreLog).catalog
        names = request.names
        arrays = {catalog.array_of.get(name) for name in names} or catalog.arrays
        for spec in (each for each in catalog.arrays.values() if each.name in arrays):
            facts, reply = there.get(spec.name), None
            if facts is not None:
                reply = storage_pb2.ListDatastoresReply()
                keeper = self._world.arrays[spec.name].pools
                for use in facts.datastores(names):
                    reply.datastores.add(
                        name=use.name,
                        capacity_bytes=use.capacity_bytes,
                        allocated_bytes=use.allocated_bytes,
                        provisioned_bytes=use.provisioned_bytes,
                        volumes=use.volumes,
                        swap_bytes=use.swap_bytes,
                        pool=pool_status(use.name, keeper.pools[use.name]) if keeper else None,
                    )
            answer.datastores.extend(
                messages.datastore_answers(
                    spec, reply, catalog.closed, self._world.datacenter, names
                )
            )
        for name in names:
            if all(each.name != name for each in answer.datastores):
                known = ", ".join(catalog.array_of) or "none"
                text = f"datastore {name!r} not found; available: {known}"
                raise failure(grpc.StatusCode.NOT_FOUND, text)
        return answer

    def _plan[Request, Reply](
        self, method: Callable[[Request], Awaitable[Reply]], request: Request
    ) -> Reply:
        vrm = self._world.vrm_facts
        if vrm is None:
            return _answer(method, request)
        moves = (self._world.arrays[name].disk_moves for name, _ in self._answering())
        free_bytes = next((each.free_bytes() for each in moves if each is not None), {})
        with vrm.part(MigratingDisks).given_space(free_bytes):
            return _answer(method, request)

    def _read_pool_states(self, request: ReadPoolStatesQuery) -> PoolStates:
        vrm = self._world.vrm_facts
        assert vrm is not None
        keepers = ((name, self._world.arrays[name].pools) for name, _ in self._answering())
        states = {name: keeper.states() for name, keeper in keepers if keeper}
        try:
            return vrm.part(PoolsService).for_launch(states)
        except FusionError as error:
            raise failure(status_of(error), str(error)) from None

    def _get_reservation(self, request: GetReservationQuery) -> ReservationEntry:
        vrm = self._world.vrm_facts
        assert vrm is not None
        service = vrm.part(ReservationService)
        try:
            found = service.volumes.find(request.volume)
        except FusionError as error:
            raise failure(status_of(error), str(error)) from None
        facts = dict(self._answering()).get(found.spec.array)
        if facts is None:
            raise failure(grpc.StatusCode.ABORTED, f"storage {found.spec.array} is not responding")
        shared = facts.shared().get(found.id)
        return service.entry(found, Reservation() if shared is None else shared.reservation)

    def _list_volumes(self, request: volumes_pb2.ListVolumesQuery) -> volumes_pb2.ListVolumesAnswer:
        query = volumes_pb2.ListVolumesQuery()
        query.CopyFrom(request)
        query.without_use = True
        answer = _answer(self._volumes.ListVolumes, query)
        if answer.volumes and not request.without_use:
            ids = _ids(volume.id for volume in answer.volumes)
            uses = {
                str(volume): use
                for _, facts in self._answering()
                for volume, use in facts.volume_uses(ids).items()
            }
            for volume in answer.volumes:
                if (use := uses.get(volume.id)) is not None:
                    volume.allocated_bytes = use
        return answer

    def _list_volume_snapshots(
        self, request: volumes_pb2.ListVolumeSnapshotsQuery
    ) -> volumes_pb2.ListVolumeSnapshotsAnswer:
        query = volumes_pb2.ListVolumeSnapshotsQuery(volume=request.volume, without_sizes=True)
        answer = _answer(self._volumes.ListVolumeSnapshots, query)
        if answer.snapshots and not request.without_sizes:
            ids = _ids(snapshot.volume for snapshot in answer.snapshots)
            uses = {
                number: use
                for _, facts in self._answering()
                for number, use in facts.volume_snapshot_uses(ids).items()
            }
            for snapshot in answer.snapshots:
                if snapshot.number in uses:
                    snapshot.stored_bytes = uses[snapshot.number]
        return answer

    def _list_snapshots(
        self, request: snapshots_pb2.ListVmSnapshotsRequest
    ) -> snapshots_pb2.ListVmSnapshotsReply:
        vrm = self._world.vrm_facts
        if not request.vm or vrm is None:
            return _answer(self._snapshots.ListVmSnapshots, request)
        service = vrm.part(VmSnapshotsService)
        try:
            vm = service.core.inventory.vm(request.vm)
        except FusionError as error:
            raise failure(status_of(error), str(error)) from None
        there = dict(self._answering())
        if not there.keys() >= set(vm.spec.arrays):
            return service.listed(vm, None)
        uses = Counter[int]()
        for array in vm.spec.arrays:
            uses.update(there[array].snapshot_uses(vm.number))
        return service.listed(vm, uses)


def _ids(texts: Iterable[str]) -> list[VolumeId]:
    return [*filter(None, map(VolumeId.parse, texts))]


def _answer[Request, Reply](
    method: Callable[[Request], Awaitable[Reply]], request: Request
) -> Reply:
    async def call() -> Reply:
        return await method(request)

    return at_once(call())
