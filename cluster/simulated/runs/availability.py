"""Effects of failures on VMs and clients: times of failovers, and lost entries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

import grpc
import numpy as np

from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.volumes.procedure import DETACH
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1 import service_pb2_grpc
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from cluster.simulated.invariants.storage.durable import LEDGER
from cluster.simulated.runs.followed_failovers import FollowedFailovers
from cluster.simulated.world.world import SimulatedWorld
from fusion.availability.services.clients import own_clients
from fusion.base.request_counts import RequestCounts
from fusion.base.volume_id import VolumeId
from fusion.policy.availability.failover_times import failover_bound, ha_delay_s
from fusion.spec import Datacenter
from fusion.storage.attached_volumes import id_of
from fusion.storage.pool_spec import Condition
from fusion.vms.states import vm_id

#: Time limit for the check of all ledgers.
READ_BACK_S = 60.0


@dataclass(frozen=True, slots=True)
class ReadBack:
    """Comparison of the ledgers at the end; those of ``unread`` clients could not be read."""

    lost: int = 0  # entries that were acknowledged, from memory or from disk
    lost_durable: int = 0
    unread: int = 0


@dataclass(frozen=True, slots=True)
class Availability:
    """Failovers and clients of one run or of several; the page simulation defines every figure.

    ``failover_s`` has the duration of each outage that ended with a running VM. ``gave_up`` counts
    VMs that were lost, should have been restarted, and do not run at the end.
    """

    failover_s: tuple[float, ...]
    gave_up: int
    bound_s: float
    counts: RequestCounts
    longest_gap_s: float
    read_back: ReadBack
    pools_waited_s: float = 0.0  # with stalled or blocked volumes, summed over the pools
    lost_volumes: int = 0  # at the end
    #: As in experiments, it also covers long outages that got no failover. None: there was none.
    rto_s: float | None = None

    def percentile_s(self, percent: float) -> float:
        """Return a percentile of the times of failovers, 0 where there was none."""
        return float(np.percentile(self.failover_s, percent)) if self.failover_s else 0.0


def measure(
    world: SimulatedWorld, read_back: ReadBack, failovers: FollowedFailovers | None = None
) -> Availability:
    """Return the measures of ``world``; a long run has followed its ``failovers``."""
    recoveries = (failovers or FollowedFailovers(world)).recoveries()
    figures = dict(recoveries.counts(recoveries.lost_vms())) | dict(recoveries.times())
    seen = world.gateway.facts if world.gateway is not None else None
    counts: list[RequestCounts] = []
    longest_s = 0.0
    if seen is not None:
        own = {client.name for client in own_clients(seen.clients)}
        logs = zip(seen.clients, seen.sums, seen.attempts(), strict=True)
        for row, (client, summed, later) in enumerate(logs):
            if client.name in own:
                found = seen.counts(row, summed.sums, later)
                # Any run may end between a request and its prompt answer.
                counts.append(found if found.pending > 1 else replace(found, pending=0))
                gap_s = summed.sums.longest_gap_s(later, seen.session, seen.now_s)
                longest_s = max(longest_s, gap_s)
    pools = (array for array in world.datacenter.arrays if array.on_hosts and not array.local)
    keepers = (role.pools for role in world.arrays.values() if role.pools)
    return Availability(
        failover_s=tuple(recoveries.durations_s()),
        gave_up=int(figures["given_up"]),
        rto_s=figures.get("rto_s"),
        bound_s=bound_s(world.datacenter),
        counts=RequestCounts.total(counts),
        longest_gap_s=longest_s,
        read_back=read_back,
        pools_waited_s=sum(world.storage.waited_s(it.name, world.loop.now_s) for it in pools),
        lost_volumes=sum(it is Condition.LOST for each in keepers for it in each.unserved.values()),
    )


def merged(several: Sequence[Availability]) -> Availability:
    """Return the measures of ``several`` runs of one datacenter, at least one."""
    return Availability(
        failover_s=tuple(spent_s for one in several for spent_s in one.failover_s),
        gave_up=sum(one.gave_up for one in several),
        rto_s=max((one.rto_s for one in several if one.rto_s is not None), default=None),
        bound_s=several[0].bound_s,
        counts=RequestCounts.total(one.counts for one in several),
        longest_gap_s=max(one.longest_gap_s for one in several),
        pools_waited_s=sum(one.pools_waited_s for one in several),
        lost_volumes=sum(one.lost_volumes for one in several),
        read_back=ReadBack(
            lost=sum(one.read_back.lost for one in several),
            lost_durable=sum(one.read_back.lost_durable for one in several),
            unread=sum(one.read_back.unread for one in several),
        ),
    )


def bound_s(datacenter: Datacenter) -> float:
    """Return the longest duration of a failover where one host dies, and nothing else happens.

    The cluster with the longest one counts; its VMs are taken to be spread evenly.
    """
    longest_s = 0.0
    for cluster in datacenter.clusters:
        hosts = sum(host.cluster == cluster.name for host in datacenter.hosts)
        vms = [planned.spec for planned in datacenter.vms if planned.spec.cluster == cluster.name]
        if hosts > 1 and vms:
            bound = failover_bound(
                datacenter,
                vms=-(-len(vms) // hosts),
                hosts=hosts - 1,
                restarts_per_host=cluster.restarts_per_host,
                boot_s=max(vm.limited_boot_s for vm in vms),
            )
            longest_s = max(longest_s, bound.total_s)
    return longest_s and longest_s + ha_delay_s(datacenter)


async def read_back(world: SimulatedWorld, but: Collection[str] = ()) -> ReadBack:
    """Read all ledgers through the gateway, and compare them with the acknowledged entries.

    Those of VMs from which an operator has taken the volume with the ledger are left out, and
    those of the VMs ``but``.
    """
    channel = world.network("operator").channel(GATEWAY, Plane.SERVICE)
    request = pb.ReadClientsRequest(verify=True)
    try:
        reply = await service_pb2_grpc.GatewayStub(channel).ReadClients(
            request, timeout=READ_BACK_S
        )
    except grpc.aio.AioRpcError:
        return ReadBack(unread=len(world.datacenter.clients))
    left_out = {*_with_other_volumes(world), *but}
    clients = [client for client in reply.clients if client.vm not in left_out]
    return ReadBack(
        lost=sum(client.lost for client in clients),
        lost_durable=sum(client.lost_durable for client in clients),
        unread=sum(not client.verified for client in clients),
    )


def _with_other_volumes(world: SimulatedWorld) -> Iterator[str]:
    """Yield the VMs whose first volume, or a volume of the file with a client, is not the one that
    they began with.
    """
    planned = {vm.spec.name: len(vm.spec.volumes) for vm in world.datacenter.vms}
    used = defaultdict[str, set[int]](lambda: {LEDGER})
    for client in world.datacenter.clients:
        if client.volume in map(str, range(planned.get(client.vm, 0))):
            used[client.vm].add(int(client.volume))
    for site in world.sites:
        replaced = site.replaced_volumes()
        for vm in site.vrm_facts.vms() if site.vrm_facts is not None else ():
            ids = {at: id_of(vm.number, at, each) for at, each in vm.spec.indexed_volumes()}
            own = {at for at in ids if ids[at] == (vm.number, at) and str(ids[at]) not in replaced}
            if ids and not used[vm.spec.name] <= own:
                yield vm.spec.name
        if site.vrm_facts is not None:
            yield from (
                vm for vm, index in _detached_of_deleted(site.vrm_facts) if index in used[vm]
            )


def _detached_of_deleted(facts: VrmInspection) -> Iterator[tuple[str, int]]:
    """Yield the volumes that were detached from VMs which are gone, as their names and indexes.

    Copies at the other site live on with the new volumes as their own.
    """
    present = {vm.number for vm in facts.vms()}
    names = {task.entity: task.entity_name for task in facts.tasks()}
    for task in facts.tasks():
        volume = VolumeId.parse(task.entity) if task.kind == DETACH else None
        if volume and volume.number not in present and vm_id(volume.number) in names:
            yield names[vm_id(volume.number)], volume.place
