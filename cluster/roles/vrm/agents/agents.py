"""Clients of hosts and storage arrays."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.agents.array_pairs import ArrayPairWatch
from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.agents.data_copies import DataCopying
from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.roles.vrm.agents.stale_copies import StaleCopies
from cluster.roles.vrm.agents.witness_watch import WitnessWatch
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.runtime.network import Network
from fusion.chaos.splits.ends import pairs_of
from fusion.hosts.chassis import chassis_of
from fusion.spec import LaunchedDatacenter


@dataclass(frozen=True, slots=True)
class Agents:
    """Clients of hosts and arrays, the copies to discard, and the watch of paired arrays."""

    client: AgentClient
    arrays: ArrayClient
    copies: StaleCopies
    datastores: DatastoreLog
    copying: DataCopying
    array_pairs: ArrayPairWatch | None = None
    #: Pairs that cannot take over now, since they lack the witness. The set stays up to date.
    without_witness: Collection[str] = ()


def build(
    core: Core, datacenter: LaunchedDatacenter, network: Network, lost: Callable[[Host, str], None]
) -> Agents:
    """Connect to the hosts and arrays of ``datacenter``; ``lost`` is called with a host that does
    not answer, and the reason.
    """
    client = AgentClient(
        core,
        network=network,
        seed=datacenter.seed,
        process_of={
            host.name: chassis.name
            for chassis in chassis_of(datacenter)
            for host in chassis.hosts
            if len(chassis.hosts) > 1
        },
        lost=lost,
    )
    arrays = ArrayClient(datacenter.arrays, network, limit_s=datacenter.renewal_s)
    pairs = (
        ArrayPairWatch(core, datacenter.arrays, network, datacenter.renewal_s)
        if datacenter.array_nodes
        else None
    )
    without_witness: Collection[str] = ()
    if nodes := pairs_of(datacenter):
        witness = WitnessWatch(core, nodes, network)
        without_witness = witness.blocked
        core.hooks.serving.follow(lambda: core.spawn(witness.run()))
    datastores = DatastoreLog(core.store, arrays.catalog)
    copying = DataCopying(core, arrays, network)
    core.published.show(copying)
    return Agents(
        client,
        arrays,
        StaleCopies(core, agents=client),
        datastores,
        copying,
        pairs,
        without_witness,
    )
