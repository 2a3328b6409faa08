"""gRPC service of a pool's role for the VRM: conditions, and announced departures of hosts."""

from __future__ import annotations

import math
from collections import defaultdict

from cluster.roles.storage.pool_status import status_of
from cluster.roles.storage.pools.keeper import PoolKeeper, condition_in
from cluster.rpc.errors import unary
from cluster.rpc.v1 import pools_pb2 as pb
from cluster.rpc.v1.pools_pb2_grpc import ArrayPoolsServicer
from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.storage.pool_sentences import rebuild_clause
from fusion.storage.pool_spec import Condition, Departure
from fusion.storage.rebuild_estimates import RebuildEstimator
from fusion.storage.replication import Pool, RebuildStep
from fusion.storage.volumes import Volumes


class PoolService(ArrayPoolsServicer):
    """No handler waits, so that of two departures the second one counts with the first."""

    def __init__(self, keeper: PoolKeeper, volumes: Volumes) -> None:
        self._keeper = keeper
        self._volumes = volumes
        self._rebuild_estimators = defaultdict[str, RebuildEstimator](RebuildEstimator)
        self._number = 0  # of the latest list of withdrawn hosts

    @unary
    async def ReadPools(self, request: pb.ReadPoolsRequest) -> pb.ReadPoolsReply:
        keeper = self._keeper
        self._follow(request.withdrawn)
        reply = pb.ReadPoolsReply(version=keeper.version)
        for name, pool in keeper.pools.items():
            if pool.condition is not Condition.HEALTHY or pool.absences:
                reply.pools.append(status_of(name, pool))
            for waiting, end_s in self._rebuild_estimators[name].ends_of_waits(pool).items():
                end = reply.ends.add(datastore=name, condition=waiting, left_s=end_s - pool.now_s)
                end.is_short = bool(keeper.short_stall_left_s())
        if request.version != keeper.version and keeper.unserved:
            for vm in dict.fromkeys([*self._volumes, *self._volumes.shares]):
                for index, volume in self._volumes.attached_to(vm).items():
                    if condition := keeper.unserved.get(volume.id):
                        where = volume.disk.datastore
                        reply.unserved.add(
                            vm_number=vm,
                            index=index,
                            id=str(volume.id),
                            datastore=where,
                            condition=condition,
                        )
            attached = {each.id for each in reply.unserved}
            for identity, condition in keeper.unserved.items():
                if str(identity) not in attached:
                    reply.unserved.add(id=str(identity), condition=condition)
        return reply

    @unary
    async def ReadStates(self, request: pb.ReadPoolStatesQuery) -> pb.PoolStates:
        self._keeper.refresh()
        return self._keeper.states()

    @unary
    async def Depart(self, request: pb.DepartRequest) -> pb.DepartReply:
        keeper, host = self._keeper, request.host
        self._follow(request.withdrawn)
        (name,) = keeper.pools
        with keeper.changing([host]) as (pool,):
            trial = pool.copy()
        if request.dry_run:
            trial.leave(sorted(set(request.withdrawn.hosts) - {host}), Departure.ANNOUNCED)
        self._try_departure(name, trial, request)
        if request.for_good:
            _try_rebuild(name, trial, host)
        if request.dry_run:
            return pb.DepartReply()
        keeper.hold(host)
        if request.for_good:
            with keeper.changing([host]):
                pool.rebuild_now(host)
                if host not in pool.missing:
                    pool.remove(host)
        return pb.DepartReply(rebuilding=request.for_good and host in pool.missing)

    def _follow(self, withdrawn: pb.WithdrawnHosts) -> None:
        """Take back the hosts that are no longer ``withdrawn``, unless that list is outdated."""
        self._keeper.refresh()
        if withdrawn.number > self._number:
            self._number = withdrawn.number
            self._keeper.release_all_but(withdrawn.hosts)

    def _try_departure(self, name: str, trial: Pool, request: pb.DepartRequest) -> None:
        """Raise ``Refused`` if running VMs need the host, now or to end a block."""
        host, absence = request.host, trial.absences.get(request.host)
        if absence is not None and absence.departure is not Departure.NONE:
            return
        needed = {*trial.missing, *trial.absent_monitors} - {host}
        others = [each for each in trial.absences if each in needed]
        if not trial.witness.answers:
            others.append("its witness")
        trial.leave([host], Departure.ANNOUNCED)
        blocked = sorted(
            vm
            for number, vm in zip(request.vm_number, request.vm_name, strict=True)
            if any(
                condition_in({name: trial}, volume) is Condition.BLOCKED
                and (
                    trial.spec.striped
                    or volume.id not in self._keeper.unserved
                    or host in trial.holders_of(str(volume.id))
                )
                for volume in self._volumes.attached_to(number).values()
            )
        )
        if blocked:
            also = f", because it is also missing {some_of(others)}" if others else ""
            first = "wait until the pool is healthy, or " if others else ""
            raise Refused(
                blocked_by(
                    ObstacleKind.POOL,
                    f"without host {host}, pool {name} would block running VMs "
                    f"({some_of(blocked)}){also}; {first}stop those VMs",
                )
            )


def _try_rebuild(name: str, trial: Pool, host: str) -> None:
    """Raise ``Refused`` unless the data of an absent host can be rebuilt on the others."""
    if trial.spec.striped and not trial.has_quorum():
        raise Refused(
            blocked_by(
                ObstacleKind.POOL,
                f"without {some_of(trial.absent_monitors)}, pool {name}'s monitors don't have the "
                f"quorum needed to remove host {host}; keep the host",
            )
        )
    trial.rebuild_now(host)
    trial.advance(math.inf)
    if host in trial.missing:
        rebuild = trial.rebuild_of(host)
        why = rebuild_clause(trial, rebuild)
        text = f"host {host} holds data for pool {name}, and {why}; keep the host"
        kind = ObstacleKind.ROOM if rebuild.step is RebuildStep.NO_SPACE else ObstacleKind.POOL
        raise Refused(blocked_by(kind, text))
